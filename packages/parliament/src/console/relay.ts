import { type Connection, closeReason, type Network } from '@paxon/messenger'
import { BadFrame, CLOSE, decodeReplies, PEER_FRAME_BYTES_MAX } from '@paxon/wire'
import type { WebSocket } from 'ws'
import type { KnownPriests } from './known-priests.ts'

/**
 * If more bytes than this are buffered in either direction, both connections are closed. One page of keys can be 25
 * MiB.
 */
const UNREAD_BYTES_MAX = 64 * 2 ** 20

export interface RelayOptions {
  readonly priests: KnownPriests
  /** A network that verifies the priest's certificate and authenticates with the secret. */
  readonly network: Network
  readonly dialMs: number
}

/**
 * Relays a browser's WebSocket to a priest's `/citizen` endpoint.
 *
 * A browser does only one handshake per host at a time. If its handshake had to wait for a frozen priest, the
 * connections to all other priests would wait too. So `page` is already accepted here. We send it an empty frame once
 * the priest is connected, or close it with the reason for the failure.
 */
export function relay(page: WebSocket, url: string, { priests, network, dialMs }: RelayOptions): void {
  let priest: Connection | null = null
  const end = (code: number, reason: string) => {
    page.close(code, closeReason(code, reason).reason)
    priest?.terminate()
  }
  const limit = (unread: number) => unread > UNREAD_BYTES_MAX && end(CLOSE.OVERLOADED, 'too much is unread')
  const dial = { url, door: 'citizen', timeoutMs: dialMs, maxFrameBytes: PEER_FRAME_BYTES_MAX } as const
  const giveUp = network.dial(dial, (connection, failure) => {
    const code = failure?.kind === 'unproved' ? CLOSE.UNPROVED : CLOSE.GOING
    if (connection === null) return end(code, failure?.message.replace(`${url}/citizen: `, '') ?? '')
    priest = connection
    let isOwn = false
    connection.onFrame = (frame) => {
      isOwn ||= isWelcomeOf(priests, frame)
      if (!isOwn) return end(CLOSE.WRONG_PARLIAMENT, 'it belongs to another parliament')
      page.send(frame)
      limit(page.bufferedAmount)
    }
    connection.onClose = ({ code, reason }) => end(Math.max(code, CLOSE.GOING), reason)
    page.send(new Uint8Array(0))
  })
  page.on('message', (frame: Buffer) => {
    priest?.send([frame])
    limit(priest?.bufferedBytes ?? 0)
  })
  page.on('error', () => page.terminate())
  page.on('close', () => {
    giveUp()
    priest?.close(1000, 'the page has left')
  })
}

function isWelcomeOf(priests: KnownPriests, frame: Uint8Array): boolean {
  try {
    const [first] = decodeReplies(frame)
    return first?.type === 'welcome' && priests.admits(first.parliament)
  } catch (error) {
    if (error instanceof BadFrame) return false
    throw error
  }
}
