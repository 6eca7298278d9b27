import { connect } from 'node:http2'

const HEADERS = {
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Put',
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
    this.session = connect(url, tls)
    this.session.on('error', () => {})
  }

  /**
   * @param {string} key
   * @param {string} value
   * @returns {Promise<void>} when etcd has acknowledged the write
   */
  put(key, value) {
    return new Promise((resolve, reject) => {
      const call = this.session.request(HEADERS)
      let status
      const readStatus = (headers) => {
        status ??= headers['grpc-status']
      }
      call.once('response', readStatus)
      call.once('trailers', readStatus)
      call.once('error', reject)
      call.once('close', () => {
        if (status === '0') resolve()
        else reject(new Error(`etcd refused a put: gRPC status ${status}`))
      })
      call.resume()
      call.end(putRequest(key, value))
    })
  }

  close() {
    this.session.close()
  }
}

/** A string in Protocol Buffers: its tag, its length in groups of seven bits, and its bytes. */
function field(number, text) {
  const bytes = Buffer.from(text)
  const head = [(number << 3) | 2]
  let left = bytes.length
  for (; left > 0x7f; left >>>= 7) head.push((left & 0x7f) | 0x80)
  return [Buffer.from([...head, left]), bytes]
}

/** A PutRequest of etcd's rpc.proto with gRPC's flag and length before it. */
function putRequest(key, value) {
  const frame = Buffer.concat([Buffer.alloc(5), ...field(1, key), ...field(2, value)])
  frame.writeUInt32BE(frame.length - 5, 1)
  return frame
}
