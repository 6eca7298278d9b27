/** Requests of plain HTTP at a listener's port, in terms that need nothing of Node's. Only a real network has them. */

/** Answers the requests whose targets begin with its prefix. */
export interface HttpService {
  readonly prefix: string
  /** The most connections that it keeps, see {@link HttpConnection.keep}. */
  readonly maxConnections: number
  /** The listener gives up a request that has not arrived within this time. The service has to answer it before. */
  readonly requestTimeoutMs: number
  onExchange(exchange: HttpExchange): void
}

/** A connection that may carry one request after another. Each of them has the same object. */
export interface HttpConnection {
  /** The address of the other side, for logs. */
  readonly remote: string
  /** How many bytes of answers wait in this process. */
  readonly bufferedBytes: number
  /** From now on the listener does not close it to make room for others. The service has to limit their number. */
  keep(): void
  /** Ends the connection at once. */
  terminate(): void
  onClose: () => void
}

/** A request whose body was not read yet, and its answer. After the end of its connection all methods do nothing. */
export interface HttpExchange {
  readonly connection: HttpConnection
  readonly method: string
  /** The path and the query, as they were sent. */
  readonly target: string
  /** False for a web page whose origin is not among the allowed ones. */
  readonly isOriginAllowed: boolean
  /** A host in the target replaces the header `host`. @param name in small letters */
  header(name: string): string | undefined
  /** Reads the body. `onEnd` is not called if the connection ends first. */
  read(onPart: (part: Uint8Array) => void, onEnd: () => void): void
  /** Begins the answer. @param headers names and values in turn */
  begin(status: number, headers: string[]): void
  /** False means that too much is buffered: wait for the next drain before writing more. */
  write(body: Uint8Array | string): boolean
  onceDrained(call: () => void): void
  end(body?: Uint8Array | string): void
}
