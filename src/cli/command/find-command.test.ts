import assert from 'node:assert/strict'
import { test } from 'node:test'
import { messageOf } from '../../base/errors.ts'
import { TABLE } from '../command-table.ts'
import { findCommand } from './find-command.ts'
import { EQUIVALENTS } from './equivalents.ts'
import { parseInput } from './parse.ts'

/** The command line that is suggested for an unknown one; undefined if there is none. */
function suggestionFor(line: string): string | undefined {
  try {
    findCommand('shoal', TABLE.entries, line.split(' '))
  } catch (error) {
    return /did you mean 'shoal (.*)'\?/.exec(messageOf(error))?.[1]
  }
  return assert.fail(`${line} exists`)
}

for (const [typed, suggested] of Object.entries({
  'machine reboot': 'machine restart',
  'node cordon h1': 'node update --availability pause NODE',
  'service delete web': 'service rm',
  'service describe web': 'service inspect',
  'stack stop shop': 'compose -p STACK stop',
  'get deployments': 'service ls',
  'rollout undo': 'stack rollback STACK',
  'config:set A=1': 'service update --env-add NAME=VALUE SERVICE',
  'apply -f app.yaml': 'up',
  stauts: 'status',
}))
  test(`'${typed}' suggests '${suggested}'`, () => {
    assert.equal(suggestionFor(typed), suggested)
  })

test('a typo never suggests a removal or a stop', () => {
  for (const typed of ['node rn', 'machine remote', 'stack dwon', 'compose stpo', 'volume prun', 'rmm', 'swarm leaf'])
    assert.equal(suggestionFor(typed), undefined, typed)
})

test('each suggested line is a command with flags that it has', async () => {
  for (const line of Object.keys(EQUIVALENTS)) {
    const found = findCommand('shoal', TABLE.entries, line.split(' '))
    assert(found.kind !== 'group', line)
    const command = await found.entry.load()
    assert.doesNotThrow(() => parseInput(command, found.rest), line)
  }
})
