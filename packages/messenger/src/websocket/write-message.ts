import type { Socket } from 'node:net'
import { copyParts } from '@paxon/wire'
import type { FrameParts } from '../network.ts'

const FINAL_BINARY = 0x82
const MASKED = 0x80
const MASK_BYTES = 4
/** Values of a frame's second byte which mean that the length follows in the next two or eight bytes. */
const LENGTH_IN_TWO_BYTES = 126
const LENGTH_IN_EIGHT_BYTES = 127

/** Up to this size, copying the payload takes less time than giving the kernel two buffers. */
const COPIED_BYTES_MAX = 4_096

/**
 * Writes a binary WebSocket message (RFC 6455, section 5.2) directly to the socket. The `ws` library is slower:
 *
 * - It writes a short message as two buffers, which costs a twentieth of the time to pass a single decree.
 * - It needs a long message's parts joined first.
 *
 * @param length the total length of `parts`
 * @param isMasked true for a client's messages, which get an all-zero mask
 * @param written called when the kernel has accepted the whole message
 */
export function writeMessage(
  socket: Socket,
  parts: FrameParts,
  length: number,
  isMasked: boolean,
  written: (() => void) | undefined,
): void {
  if (length <= COPIED_BYTES_MAX) {
    const message = headOf(length, isMasked, length)
    copyParts(message, message.length - length, parts)
    socket.write(message, written)
    return
  }
  socket.cork()
  socket.write(headOf(length, isMasked, 0))
  for (const [i, part] of parts.entries()) socket.write(part, i === parts.length - 1 ? written : undefined)
  socket.uncork()
}

/** Builds the WebSocket frame header, followed by `room` uninitialized bytes for the payload. */
function headOf(length: number, isMasked: boolean, room: number): Buffer {
  const maskAt = length < LENGTH_IN_TWO_BYTES ? 2 : length <= 0xffff ? 4 : 10
  const end = maskAt + (isMasked ? MASK_BYTES : 0)
  const head = Buffer.allocUnsafe(end + room)
  head[0] = FINAL_BINARY
  head[1] =
    (isMasked ? MASKED : 0) | (maskAt === 2 ? length : maskAt === 4 ? LENGTH_IN_TWO_BYTES : LENGTH_IN_EIGHT_BYTES)
  if (maskAt === 4) head.writeUInt16BE(length, 2)
  if (maskAt === 10) head.writeBigUInt64BE(BigInt(length), 2)
  if (isMasked) head.writeUInt32BE(0, maskAt)
  return head
}
