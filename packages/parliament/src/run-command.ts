import { ParliamentError } from '@paxon/wire'
import type { Command } from './define-command.ts'
import { resolveSettings } from './input/settings.ts'
import { warn } from './output/print-and-exit-codes.ts'
import { runningCommand } from './running-command.ts'
import { reachingFlags } from './settings/reaching-flags.ts'
import { variableWarnings } from './settings/variables.ts'

/**
 * Resolves the settings of a command, and runs it.
 * @param flags by name, including `json` and `config`
 * @param args the positional arguments
 * @param program the command line of another program
 * @returns the exit code. @throws ParliamentError
 */
export async function runCommand(
  command: Command,
  flags: Readonly<Record<string, unknown>>,
  args: readonly string[] = [],
  program: readonly string[] = [],
): Promise<number> {
  const [file, second] = [flags.config ?? []].flat()
  if (second !== undefined) throw new ParliamentError('USAGE', `--config ${file} and ${second}: give it once`)
  for (const warning of await variableWarnings(process.env, command.settings)) warn(warning)
  // Load the config reader only if there is a file, for faster startup.
  const reader = file === undefined ? null : await import('./settings/config-file.ts')
  const config = (await reader?.readConfig(String(file), command.settings)) ?? null
  const sources = { flags, env: process.env, config }
  const needless = command.needless?.(args) ?? {}
  const unused = Object.keys(needless).find((name) => flags[name] !== undefined)
  if (unused !== undefined)
    throw new ParliamentError('USAGE', `--${unused} has no effect with these arguments: leave it out`)
  const settings = Object.entries(command.settings).filter(([name]) => !(name in needless))
  const resolved = resolveSettings(Object.fromEntries(settings), sources)
  for (const warning of reader?.flagOnlyWarnings(command.settings, resolved, sources) ?? []) warn(warning)
  for (const [name, { check, supply }] of settings) {
    const value = resolved.values[name] ?? null
    if (value === null) continue
    for (const warning of (await check?.(value, resolved)) ?? []) warn(warning)
    Object.assign(resolved.values, await supply?.(value, resolved))
  }
  for (const [name, { otherwise }] of settings)
    if (otherwise !== undefined && resolved.values[name] === null)
      Object.assign(resolved.values, { [name]: otherwise(resolved) })
  for (const warning of reader?.overrideWarnings(resolved, sources) ?? []) warn(warning)
  // Remember the connection flags for suggested commands. Skip commands such as `serve`, where they mean something
  // else.
  if ('url' in resolved.values || ['found', 'charter'].includes(command.usage)) {
    runningCommand.reach = reachingFlags(flags, resolved)
    runningCommand.typedReach = reachingFlags(flags, resolved, { hasVariables: true })
  }
  const named = Object.keys(command.args ?? {}).flatMap((name, index) => {
    const arg = args[index]
    return arg === undefined ? [] : [[name, arg] as const]
  })
  const given = { args: Object.fromEntries(named), all: args, program }
  runningCommand.json = flags.json === true
  return await command.run({ ...resolved, ...given, json: runningCommand.json })
}
