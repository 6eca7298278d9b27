import { isOutOfSight, type LivePriest } from '../../live/live-scene.js'
import { byId, type Child, html, patch } from '../elements.js'

/** A priest that freezes or restarts is out of sight for a moment too, which needs no advice. */
const PATIENCE_MS = 6_000

/** Says which working priests this browser cannot reach, and what to do. Browsers do not tell a page the cause. */
export class ReachNotice {
  private readonly addresses: readonly { readonly name: string; readonly url: string }[]
  private readonly isRelayed: boolean
  private dueAt = new Map<string, number>()

  constructor(addresses: ReachNotice['addresses'], isRelayed: boolean) {
    this.isRelayed = isRelayed
    this.addresses = addresses
  }

  show(priests: readonly LivePriest[], now: number): void {
    const dueOf = ({ name, status }: LivePriest) => this.dueAt.get(name) ?? now + (status === null ? 0 : PATIENCE_MS)
    this.dueAt = new Map(priests.filter(isOutOfSight).map((priest) => [priest.name, dueOf(priest)]))
    const due = [...this.dueAt].flatMap(([name, at]) => this.addresses.filter((one) => one.name === name && at <= now))
    patch(byId('reach'), ...(due.length === 0 ? [] : adviceFor(due, this.isRelayed)))
  }
}

function adviceFor(priests: ReachNotice['addresses'], isRelayed: boolean): Child[] {
  const names = priests.map(({ name }) => name).join(' and ')
  if (isRelayed)
    return [html('b', {}, `The console cannot reach ${names}, but other priests can.`), ' The tab Priests says why.']
  const links = priests.flatMap(({ url }) => {
    const href = `${url.startsWith('wss:') ? 'https' : 'http'}://${new URL(url).host}/live`
    return [' ', html('a', { href, target: '_blank' }, href)]
  })
  const cure = priests.some(({ url }) => url.startsWith('wss:'))
    ? 'Each priest has its own certificate. Use "parliament console", which verifies them, or open each link and accept its certificate.'
    : `If a link opens, start that priest with --allow-origin ${location.origin}.`
  return [
    html('b', {}, `This browser cannot reach ${names}, but other priests can.`),
    ` ${cure} If a link does not load at all, check DNS and firewalls.`,
    ...links,
  ]
}
