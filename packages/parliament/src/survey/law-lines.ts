import { STORE_WARN_PERCENT, showInvisible, sizeText } from '@paxon/wire'
import { advice } from '../output/advice.ts'
import type { StatusLine } from './ask-all-priests.ts'

export function lawTexts(lines: readonly StatusLine[]): string[] {
  const laws = lines.flatMap(({ name, applied, ownLaw }) => (ownLaw ? [{ ...ownLaw, name, at: applied ?? 0 }] : []))
  const [latest] = laws.toSorted((a, b) => b.at - a.at)
  if (latest === undefined) return []
  const { isPaused, inForce, memory, revisionInForce = 1 } = latest
  const all = [...new Set([...(inForce ?? []), ...laws.flatMap(({ commands = [] }) => commands)])]
  const texts: string[] = []
  if (isPaused) texts.push(`The law is paused, and carries out no command until "${advice('law resume')}" is run.`)
  else if (inForce !== undefined) {
    const unused = all.filter((command) => !inForce.includes(command))
    texts.push(`Commands in force: ${inForce.join(', ') || 'none'}.`)
    if (unused.length > 0) texts.push(`Not in force yet: ${unused.join(', ')}.`)
  }
  if (laws.some(({ revision }) => revision !== undefined)) texts.push(`The state has revision ${revisionInForce}.`)
  const obstacle = laws.find((law) => law.obstacle)?.obstacle
  if (obstacle !== undefined) texts.push(`The law cannot run, since ${obstacle}.`)
  for (const { name, commands, halted, isUnproven, isDisputed, revision = 1 } of laws) {
    if (revision !== revisionInForce) texts.push(`${name} has revision ${revision}.`)
    const lacked = all.filter((command) => commands?.includes(command) === false)
    if (lacked.length > 0) texts.push(`${name} lacks ${lacked.join(', ')}.`)
    if (halted !== null) texts.push(`${name} has halted its law: ${halted}.`)
    else if (isDisputed)
      texts.push(`${name} holds its replies: another priest has other results, and no majority decides.`)
    else if (isUnproven) texts.push(`${name} has missed the last change of the law, so a majority checks its answers.`)
  }
  if (memory !== undefined) {
    const { usedBytes, limitBytes, usedPercent } = memory
    texts.push(`The state of the law takes ${sizeText(usedBytes)} of ${sizeText(limitBytes)} (${usedPercent}%).`)
    if (usedPercent >= STORE_WARN_PERCENT)
      texts.push(
        `At 100% commands that add to it are refused: raise the limit with "${advice('decree limit', ['SIZE'])}".`,
      )
  }
  return texts.map((text) => showInvisible(text))
}
