import { messageOf } from '@paxon/wire'
import { absenceOf, type LivePriest } from '../../live/live-scene.ts'
import { stateOf } from '../../live/priest-rows.ts'
import type { Drawing } from '../drawing.ts'
import { type MenuItem, showMenu } from '../popup-menu.ts'

const LABELS: Readonly<Record<string, string>> = {
  absent: 'Cut it off: make it absent',
  freeze: 'Freeze its process',
  kill: 'Kill its process',
  back: 'Bring it back',
}

interface Acting {
  readonly token: string
  /** The actions that god (the supervisor) supports. */
  readonly changes: readonly string[]
  readonly drawing: Drawing
  /** Called after an action, to refresh the process state immediately. */
  readonly onChanged: () => unknown
}

/**
 * Returns the menu items that can be applied to a priest. One that is silent for an unknown reason may be running or
 * frozen, so it gets every item.
 */
export function actionsFor(priest: LivePriest, acting: Acting): MenuItem[] {
  const absence = absenceOf(priest)
  return acting.changes
    .filter(
      (change) => absence === 'no answer' || priest.hearsay !== undefined || (change === 'back') === (absence !== null),
    )
    .map((change) => ({ label: LABELS[change] ?? change, act: () => void perform(priest.name, change, acting) }))
}

async function perform(priest: string, change: string, { token, drawing, onChanged }: Acting): Promise<void> {
  const why = await fetch('priests', { method: 'POST', body: JSON.stringify({ token, priest, change }) }).then(
    async (answer) => (answer.ok ? null : await answer.text()),
    messageOf,
  )
  if (why === null) return void onChanged()
  const at = drawing.element.querySelector(`[data-priest^="${CSS.escape(priest)}"]`)
  if (at !== null) showMenu(at, [why], [])
}

/** Returns the status text at the top of a priest's menu. */
export function about(name: string, priest: LivePriest | undefined): string {
  const { status = null, silence = null } = priest ?? {}
  const absence = priest ? absenceOf(priest) : null
  if (absence === 'no answer') return `${name} does not answer. ${silence}`
  if (absence === 'out of sight') return `This browser cannot reach ${name}, but other priests can. ${silence}`
  if (absence === 'absent') return `${name} does not answer, and the other priests miss it too. ${silence}`
  if (absence !== null) return `${name} neither votes nor answers: ${absence}.`
  return !priest || status === null
    ? name
    : `${name}: ${stateOf(priest)}; it has the decrees up to ${status.passed}. ${status.why ?? ''}`
}
