/** Each command and flag in the help of Compose itself works in `shoal compose`, or names what to use instead. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { before, test } from 'node:test'
import { messageOf } from '../../../../src/base/errors.ts'
import { TABLE } from '../../../../src/cli/command-table.ts'
import { findCommand } from '../../../../src/cli/command/find-command.ts'
import { parseInput } from '../../../../src/cli/command/parse.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'

before(unpackCurrentDocker)

function helpOf(...words: readonly string[]): string {
  return execFileSync(CURRENT_DOCKER.compose, [...words, '--help'], { encoding: 'utf8' })
}

/** Each spelling of each flag, followed by a value if it takes one. */
function flagsIn(help: string): readonly (readonly string[])[] {
  return [...help.matchAll(/^ {2,6}(?:(-\w), )?(--[\w-]+)( \w+)?/gm)].flatMap(([, short, long = '', value]) =>
    [long, ...(short === undefined ? [] : [short])].map(flag => (value === undefined ? [flag] : [flag, '1'])),
  )
}

/** Why the line is not understood; undefined if it is, or if its refusal has advice. */
async function faultOf(line: readonly string[]): Promise<string | undefined> {
  try {
    const found = findCommand('shoal', TABLE.entries, ['compose', ...line])
    if (found.kind !== 'group') parseInput(await found.entry.load(), found.rest)
    return undefined
  } catch (error) {
    const message = messageOf(error)
    const hasAdvice = /is not supported: |invalid argument|unknown command: .*did you mean/.test(message)
    return hasAdvice ? undefined : `${line.join(' ')}: ${message}`
  }
}

test("every command and flag in Compose's help is known", async () => {
  const help = helpOf()
  const commands = [...help.matchAll(/^ {2}([a-z]+) {2,}[A-Z]/gm)].map(([, name = '']) => name)
  assert(commands.includes('up') && commands.length > 25, help)
  const lines = [
    ...flagsIn(help).map(flag => [...flag, 'up']),
    ...commands.flatMap(name => [[name], ...flagsIn(helpOf(name)).map(flag => [name, ...flag])]),
  ]
  assert.deepEqual((await Promise.all(lines.map(faultOf))).filter(Boolean), [])
})
