/** Interfaces for plain HTTP at a listener's port, free of Node's types. The in-memory network does not serve them. */

/** Answers the requests whose targets begin with its prefix. */
export interface HttpService {
  readonly prefix: string
  /** The maximum number of connections that the service retains with {@link HttpConnection.keep}. */
  readonly maxConnections: number
  /** The listener drops a request that is not fully received within this time. The service must answer it earlier. */
  readonly requestTimeoutMs: number
  onExchange(exchange: HttpExchange): void
}

/** An HTTP connection. Successive requests on it share this object. */
export interface HttpConnection {
  /** The address of the other side, for logs. */
  readonly remote: string
  /** The number of response bytes buffered in this process. */
  readonly bufferedBytes: number
  /**
   * Whether the end of the other side's data has been read. `onClose` follows some iterations of the event loop later.
   */
  readonly hasEnded?: boolean
  /**
   * Stops the listener from closing this connection to make room for new ones. The service must limit how many it
   * keeps.
   */
  keep(): void
  /** Closes the connection immediately. */
  terminate(): void
  onClose: () => void
}

/** A request whose body is still unread, and its response. Once the connection has closed, all methods do nothing. */
export interface HttpExchange {
  readonly connection: HttpConnection
  readonly method: string
  /** The path and the query, as they were sent. */
  readonly target: string
  /** False for a web page whose origin is not among the allowed ones. */
  readonly isOriginAllowed: boolean
  /** False before HTTP/1.1. A response without a length then ends with its connection, so a cut one looks whole. */
  readonly hasChunks: boolean
  /**
   * Returns a request header. For `host`, a host in an absolute request URL takes precedence.
   *
   * @param name in lower case
   */
  header(name: string): string | undefined
  /** Reads the body. `onEnd` is not called if the connection ends first. */
  read(onPart: (part: Uint8Array) => void, onEnd: () => void): void
  /**
   * Starts the response.
   *
   * @param headers alternating names and values
   */
  begin(status: number, headers: string[]): void
  /** False means that too much is buffered: wait for the next drain before writing more. */
  write(body: Uint8Array | string): boolean
  onceDrained(call: () => void): void
  end(body?: Uint8Array | string): void
}
