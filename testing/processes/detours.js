import { Socket } from 'node:net'

// Puts a process at another site, when it is loaded with `--import`. DETOURS is a JSON object of ports: a connection to
// each key goes to its value instead, where a proxy of far-away.js listens. So a priest has one address, which is near
// for some processes and far for others.

const detours = JSON.parse(process.env.DETOURS ?? '{}')
const { connect } = Socket.prototype

Socket.prototype.connect = function (...args) {
  // `net.connect` passes its arguments as one list, and `tls.connect` does not.
  const [options] = args.flat()
  if (options?.port in detours) options.port = detours[options.port]
  return connect.apply(this, args)
}
