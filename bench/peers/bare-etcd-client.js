import { connect } from 'node:http2'

const HEADERS = {
  ':method': 'POST',
  'content-type': 'application/grpc',
  te: 'trailers',
}

/**
 * A client of etcd that speaks gRPC over one HTTP/2 connection. It does less than any library would, so that the
 * benchmark measures etcd and not its client.
 */
export class BareEtcdClient {
  /** @param {string} url of a member */
  constructor(url, tls = {}) {
    this.session = connect(url, { ...tls, maxSessionMemory: 1_024 })
    this.session.on('error', () => {})
  }

  /**
   * @param {string} key
   * @param {string} value
   * @returns {Promise<void>} when etcd has acknowledged the write
   */
  put(key, value) {
    return this.#call('Put', field(1, key), field(2, value))
  }

  /** Reads a key, or all up to `end`, linearizably. The answer is not decoded. */
  get(key, end = '') {
    return this.#call('Range', field(1, key), field(2, end))
  }

  /** Reads a key in the `else` of a transaction that expects the value `other` there. */
  getUnless(key, other) {
    // The target of the comparison is 3, the value. A transaction that only reads would be no entry of the log.
    const comparison = field(1, Buffer.concat([Buffer.from([2 << 3, 3]), field(3, key), field(7, other)]))
    return this.#call('Txn', comparison, field(2, field(2, field(1, key))), field(3, field(1, field(1, key))))
  }

  /** @param {string} method of the service KV in etcd's rpc.proto @param {Buffer[]} fields of its request */
  #call(method, ...fields) {
    // gRPC puts a flag and the length before a message.
    const frame = Buffer.concat([Buffer.alloc(5), ...fields])
    frame.writeUInt32BE(frame.length - 5, 1)
    return new Promise((resolve, reject) => {
      const call = this.session.request({ ...HEADERS, ':path': `/etcdserverpb.KV/${method}` })
      let status
      const readStatus = (headers) => {
        status ??= headers['grpc-status']
      }
      call.once('response', readStatus)
      call.once('trailers', readStatus)
      call.once('error', reject)
      call.once('close', () => {
        if (status === '0') resolve()
        else reject(new Error(`etcd refused ${method}: gRPC status ${status}`))
      })
      call.resume()
      call.end(frame)
    })
  }

  close() {
    this.session.close()
  }
}

/** A string or a message in Protocol Buffers: its tag, its length in groups of seven bits, and its bytes. */
function field(number, text) {
  const bytes = Buffer.from(text)
  const head = [(number << 3) | 2]
  let left = bytes.length
  for (; left > 0x7f; left >>>= 7) head.push((left & 0x7f) | 0x80)
  return Buffer.concat([Buffer.from([...head, left]), bytes])
}
