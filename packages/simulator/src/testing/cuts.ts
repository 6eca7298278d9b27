import type {
  Connection,
  DialFailure,
  DialOptions,
  ListenError,
  Listener,
  ListenOptions,
  Network,
} from '@paxon/messenger'

/** Lets a test cut the links between priests. Only connections that one priest opens to another are affected. */
export class Cuts {
  /** The priest that listens at each `host:port`. */
  private readonly listeners = new Map<string, string>()
  private readonly links = new Set<{ readonly ends: string; readonly connection: Connection }>()
  private readonly counts = new Map<string, number>()

  /** Cuts the link between two priests. @returns a function that undoes this cut, but not others of the same link */
  cut(a: string, b: string): () => void {
    const ends = endsOf(a, b)
    this.add(ends, 1)
    for (const link of this.links) if (link.ends === ends) link.connection.terminate()
    let isCut = true
    return () => {
      if (isCut) this.add(ends, -1)
      isCut = false
    }
  }

  /** Wraps a priest's network so that cuts apply to it. */
  networkOf(name: string, inner: Network): Network {
    return {
      dial: (options, done) => this.dial(name, inner, options, done),
      listen: (options, done) => this.listen(name, inner, options, done),
    }
  }

  private add(ends: string, more: number): void {
    this.counts.set(ends, (this.counts.get(ends) ?? 0) + more)
  }

  private dial(
    name: string,
    inner: Network,
    options: DialOptions,
    done: (connection: Connection | null, failure: DialFailure | null) => void,
  ): () => void {
    const ends = endsOf(name, this.listeners.get(new URL(options.url).host) ?? '')
    return inner.dial(options, (connection, failure) => {
      if (connection === null) return done(null, failure)
      if ((this.counts.get(ends) ?? 0) > 0) {
        connection.terminate()
        return done(null, { kind: 'unreachable', message: 'the link is cut' })
      }
      const link = { ends, connection }
      this.links.add(link)
      done(connection, null)
      const { onClose } = connection
      connection.onClose = (reason) => {
        this.links.delete(link)
        onClose(reason)
      }
    })
  }

  private listen(
    name: string,
    inner: Network,
    options: ListenOptions,
    done: (listener: Listener | null, error: ListenError | null) => void,
  ): void {
    inner.listen(options, (listener, error) => {
      if (listener !== null) this.listeners.set(`${options.host}:${listener.port}`, name)
      done(listener, error)
    })
  }
}

const endsOf = (a: string, b: string): string => [a, b].toSorted().join(' ')
