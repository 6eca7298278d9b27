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

/**
 * A PutRequest of etcd's rpc.proto with gRPC's flag and length before it. The key is field 1, the value field 2. Both
 * must be shorter than 128 bytes, so that each length takes one byte.
 */
function putRequest(key, value) {
  const message = Buffer.from(
    `\n${String.fromCharCode(key.length)}${key}\x12${String.fromCharCode(value.length)}${value}`,
    'latin1',
  )
  const frame = Buffer.alloc(5 + message.length)
  frame.writeUInt32BE(message.length, 1)
  message.copy(frame, 5)
  return frame
}
