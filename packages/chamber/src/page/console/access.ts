import { addressFields, hrefOf, placeNow } from './place.js'

/** What the link that a command has printed gives to a page. */
export interface Credentials {
  /** Of `parliament console`, or of a god that lets the page change priests. */
  token: string | null
  /** From `parliament chamber`. One that was typed into the form is not kept here. */
  secret: string | null
}

interface Offer extends Readonly<Credentials> {
  /** A tab out of sight may be left over from an earlier server at the same port. */
  readonly isSeen: boolean
}

/**
 * Keeps the credentials of a tab out of its address and its links. A link that is opened in a new tab gets them from a
 * tab that is open already, over a channel that only pages of the same host and port in this browser can join. Cookies
 * would go to every port of the host, and `localStorage` would outlast the tabs.
 */
export class Access implements Credentials {
  // The page reloads itself, and then finds them in its entry of the history.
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

  /** @returns what the address has brought */
  takeFromAddress(): Credentials {
    const fields = addressFields()
    const brought = { token: fields.get('token'), secret: fields.get('secret') }
    this.keep({ token: brought.token ?? this.token, secret: brought.secret ?? this.secret })
    return brought
  }

  keep({ token = this.token, secret = this.secret }: Partial<Credentials>): void {
    Object.assign(this, { token, secret })
    history.replaceState({ token, secret }, '', hrefOf(placeNow()))
  }

  /** @param onOffer is called for each tab that answers, and never if there is none */
  askOtherTabs(onOffer: (offer: Offer) => unknown): void {
    this.onOffer = onOffer
    this.channel.postMessage('ask')
  }
}
