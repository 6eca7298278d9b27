import { addressFields, hrefOf, routeNow } from './route.ts'

/** The credentials in a link that a command printed. */
export interface Credentials {
  /** Authorizes requests to `parliament console`, or to a god (supervisor) that lets the page control priests. */
  token: string | null
  /** The secret from a `parliament chamber` link. A secret typed into the form is not stored here. */
  secret: string | null
}

interface Offer extends Readonly<Credentials> {
  /**
   * Whether the tab that offers these credentials is visible. A hidden tab may hold stale ones from an earlier server
   * on the same port.
   */
  readonly isSeen: boolean
}

/**
 * Keeps a tab's credentials out of its URL and links. A new tab gets them from an open one over a same-origin
 * `BroadcastChannel`. Cookies would be sent to every port of the host, and `localStorage` would outlive the tabs.
 */
export class Access implements Credentials {
  // Credentials are stored in `history.state`, so that they survive a reload.
  token: string | null = history.state?.token ?? null
  secret: string | null = history.state?.secret ?? null
  private readonly channel = new BroadcastChannel('chamber-access')
  private onOffer = (_: Offer): unknown => null

  constructor() {
    this.takeFromAddress()
    this.channel.onmessage = ({ data }: MessageEvent<Offer | 'ask'>) => {
      const { token, secret } = this
      if (data !== 'ask') this.onOffer(data)
      else if (token !== null || secret !== null) this.channel.postMessage({ token, secret, isSeen: !document.hidden })
    }
  }

  /** Removes the credentials from the URL, stores them, and returns them. */
  takeFromAddress(): Credentials {
    const fields = addressFields()
    const brought = { token: fields.get('token'), secret: fields.get('secret') }
    this.keep({ token: brought.token ?? this.token, secret: brought.secret ?? this.secret })
    return brought
  }

  keep({ token = this.token, secret = this.secret }: Partial<Credentials>): void {
    Object.assign(this, { token, secret })
    history.replaceState({ token, secret }, '', hrefOf(routeNow()))
  }

  /** @param onOffer is called for each tab that answers, and never if there is none */
  askOtherTabs(onOffer: (offer: Offer) => unknown): void {
    this.onOffer = onOffer
    this.channel.postMessage('ask')
  }
}
