import { join } from 'node:path'
import { type LoadedCharter, shellWord } from '@paxon/wire'
import { NEW_SECRET, OLD_SECRET } from '../charter/charter.ts'
import { usesCaKey } from './differences.ts'
import type { Authority, LocalCharter } from './local-charter.ts'

// Determines the stage of a secret or CA rotation, and the next step once every priest has loaded the charter.

export type SecretStage = 'settled' | 'new accepted' | 'old accepted' | 'files left' | 'unclear'
export type AuthorityStage =
  'settled' | 'new written' | 'new trusted' | 'old trusted' | 'key missing' | 'unused trusted'

export interface Step {
  readonly does: 'trust new' | 'use new secret' | 'end old secret' | 'tidy' | 'use new key' | 'end old authority'
  /** Commands for a POSIX shell. */
  readonly lines: readonly string[]
}

export function secretStageOf({ secret, awaitsNewSecret, otherSecrets, accepted }: LocalCharter): SecretStage {
  if (awaitsNewSecret) return 'new accepted'
  if (!accepted.has(OLD_SECRET) && (accepted.get(NEW_SECRET) ?? secret) !== secret) return 'unclear'
  if (otherSecrets.length > 0) return 'old accepted'
  return accepted.size > 0 ? 'files left' : 'settled'
}

export function authorityStageOf({ newAuthority, trusted, issuer, hasNewKey }: LocalCharter): AuthorityStage {
  if (newAuthority === null) return trusted.filter(({ isOwn }) => isOwn).length > 1 ? 'unused trusted' : 'settled'
  if (!hasNewKey) return issuer === newAuthority.id ? 'old trusted' : 'key missing'
  return trusted.some(({ id }) => id === newAuthority.id) ? 'new trusted' : 'new written'
}

/**
 * Whether a CA is to be removed at the end of a rotation. We only remove CAs that Paxon created, since others may have
 * uses that no priest knows of.
 */
const isOld = ({ id, isOwn }: Authority, { newAuthority }: LocalCharter): boolean => isOwn && id !== newAuthority?.id

/** Whether a priest uses a `--tls-cert` from the old CA. Swapping `ca.key` does not replace such a certificate. */
export const needsOldAuthority = (loaded: LoadedCharter, local: LocalCharter): boolean =>
  authorityStageOf(local) === 'old trusted' &&
  !usesCaKey(loaded) &&
  local.trusted.some((each) => each.id === loaded.issuer && isOld(each, local))

/**
 * Returns the next rotation steps. The CA key is swapped only after the secret, so that clients need just one new URL
 * for both changes.
 */
export function nextSteps(local: LocalCharter, loaded: readonly LoadedCharter[]): Step[] {
  const [secret, authority] = [secretStageOf(local), authorityStageOf(local)]
  const path = (name: string) => shellWord(join(local.dir, name).replace(/^-/, './-'))
  const [ca, newCa, part] = [path('ca.crt'), path('ca.crt.new'), path('ca.crt.part')]
  const trustOnly = (authorities: readonly Authority[]) => [
    `cat > ${part} <<'END'`,
    ...authorities.flatMap(({ pem }) => pem.trim().split('\n')),
    'END',
    `mv ${part} ${ca}`,
  ]
  if (secret === 'unclear') return []
  if (authority === 'new written') {
    const all = local.trusted.concat(local.newAuthority ?? [])
    return [{ does: 'trust new', lines: local.canAppend ? [`cat ${newCa} >> ${ca}`] : trustOnly(all) }]
  }
  if (secret === 'new accepted')
    return [{ does: 'use new secret', lines: [`cp ${path(NEW_SECRET)} ${path('secret')}`] }]

  const steps: Step[] = []
  if (secret !== 'settled') {
    const lines = [`rm ${[...local.accepted.keys()].map(path).join(' ')}`]
    steps.push({ does: secret === 'files left' ? 'tidy' : 'end old secret', lines })
  }
  if (authority === 'new trusted')
    steps.push({ does: 'use new key', lines: [`mv ${path('ca.key.new')} ${path('ca.key')}`] })
  if (authority === 'old trusted' && !loaded.some((each) => needsOldAuthority(each, local))) {
    const kept = local.trusted.filter((each) => !isOld(each, local))
    const isPlain = local.canAppend && kept.every(({ isOwn }) => isOwn)
    steps.push({
      does: 'end old authority',
      lines: isPlain ? [`mv ${newCa} ${ca}`] : [...trustOnly(kept), `rm ${newCa}`],
    })
  }
  return steps
}
