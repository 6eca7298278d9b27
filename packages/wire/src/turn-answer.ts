/**
 * A president that gives turns at keys puts one byte before its answer to a read that asks for one. No JSON answer of
 * the key-value law starts with such a byte, so an answer without it means that no turn is offered.
 */
const [GRANTED, WAITING] = [1, 2]

/** The whole answer to a caller that must ask again, because its turn has not come yet. */
export const encodeTurnWaiting = (): Uint8Array => Uint8Array.of(WAITING)

/** @param answer the law's answer to the read */
export function encodeTurnGranted(answer: Uint8Array): Uint8Array {
  const body = new Uint8Array(1 + answer.length)
  body[0] = GRANTED
  body.set(answer, 1)
  return body
}

/** @returns the law's answer if the turn has begun */
export function decodeTurnAnswer(body: Uint8Array): Uint8Array | 'waiting' | 'not offered' {
  if (body[0] === GRANTED) return body.subarray(1)
  return body[0] === WAITING ? 'waiting' : 'not offered'
}
