/** A message of requests has the length of its JSON, that JSON, and then the bytes of all values. */
const LENGTH_BYTES = 4

/** @param {{ id: number, key: string, value: string }[]} requests */
export function encodeRequests(requests) {
  const heads = requests.map(({ id, key, value }) => ({ id, key, bytes: Buffer.byteLength(value) }))
  const json = JSON.stringify(heads)
  let at = LENGTH_BYTES + Buffer.byteLength(json)
  const message = Buffer.allocUnsafe(heads.reduce((sum, { bytes }) => sum + bytes, at))
  message.writeUInt32LE(message.write(json, LENGTH_BYTES))
  for (const { value } of requests) at += message.write(value, at)
  return message
}

/** @param {Buffer} messages one or more in a row @returns {number[]} the ids of their requests */
export function idsOf(messages) {
  const ids = []
  for (let at = 0; at < messages.length;) {
    const start = at + LENGTH_BYTES
    at = start + messages.readUInt32LE(at)
    for (const { id, bytes } of JSON.parse(messages.toString('utf8', start, at))) {
      ids.push(id)
      at += bytes
    }
  }
  return ids
}
