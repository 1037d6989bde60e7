/** `shoal` has the commands and flags of the docker CLI 28.2.2; docker-commands.tsv has their facts. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { Command } from '../../../src/cli/command/command.ts'
import type { Flags } from '../../../src/cli/command/flag.ts'
import { ENTRIES, GLOBAL_FLAGS } from '../../../src/cli/command-table.ts'

interface Fact {
  /** Empty for `docker` itself. */
  readonly command: string
  /** Every way to say it; empty in rows of flags. */
  readonly names: readonly string[]
  readonly flag: string
  readonly short: string
  readonly type: string
}

const COUNTS = { commands: 117, flags: 704 }
/** What `shoal` has of them: this only goes up. */
const THERE_MIN = { commands: 117, flags: 704 }

const facts = readFileSync('test/rules/coverage/docker-commands.tsv', 'utf8')
  .trimEnd()
  .split('\n')
  .slice(1)
  .map((line): Fact => {
    const [command = '', names = '', flag = '', short = '', type = ''] = line.split('\t')
    return { command, names: names === '' ? [] : names.split(' | '), flag, short, type }
  })
const commands = facts.filter(({ flag }) => flag === '')
const flags = facts.filter(({ flag }) => flag !== '')

const loaded = new Map<string, Command>()
for (const { names, load } of ENTRIES) {
  const command = await load()
  for (const name of names) loaded.set(name, command)
}

const missingNames = commands.flatMap(({ names }) => names.filter(name => !loaded.has(name)))
const missingCommands = commands.filter(({ names }) => names.some(name => !loaded.has(name)))

/** What is wrong with a flag; undefined for one that is as it should be. */
function faultOf({ command, flag, short, type }: Fact): string | undefined {
  // Each command has it.
  if (flag === 'help') return undefined
  const all: Flags | undefined = command === '' ? GLOBAL_FLAGS : loaded.get(command)?.flags
  const found = all?.[flag]
  const line = `${command} --${flag}`.trim()
  if (found === undefined) return `${line} is missing`
  if ((found.short ?? '') !== short) return `${line} has the letter '${found.short ?? ''}', not '${short}'`
  return found.value === (type === 'bool' ? '' : type) ? undefined : `${line} takes '${found.value}', not '${type}'`
}
const faults = flags.flatMap(fact => faultOf(fact) ?? [])

test('the facts are all of those of core, swarm and plugins', () => {
  assert.deepEqual({ commands: commands.length, flags: flags.length }, COUNTS)
})

test('no command of docker goes away', t => {
  const there = commands.length - missingCommands.length
  t.diagnostic(`${there} of ${commands.length} commands`)
  for (const name of missingNames) t.diagnostic(`missing: ${name}`)
  assert.ok(there >= THERE_MIN.commands, `only ${there}; missing are ${missingNames.join(', ')}`)
})

test('no flag of docker goes away', t => {
  const there = flags.length - faults.length
  t.diagnostic(`${there} of ${flags.length} flags`)
  for (const fault of faults) t.diagnostic(fault)
  assert.ok(there >= THERE_MIN.flags, `only ${there}:\n${faults.join('\n')}`)
})
