/** `shoal create` and `run` ask a daemon for what the stock CLI asks for. */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import type { Input } from '../../../src/cli/command/command.ts'
import { parseInput } from '../../../src/cli/command/parse.ts'
import { createBody } from '../../../src/cli/container/create-body.ts'
import { CREATE_FLAGS } from '../../../src/cli/container/create-flags.ts'
import { splitWords } from '../../../src/base/text/split-words.ts'
import { beyond, CaseFolder, readCases, REFUSED, SHELL, type Fields } from './create-cases.ts'

const folder = new CaseFolder()
after(() => folder[Symbol.dispose]())

function fieldsOf(line: string): Fields {
  const input = parseInput({ flags: CREATE_FLAGS, endsAtWord: true }, splitWords(line)) as Input<typeof CREATE_FLAGS>
  return folder.fieldsOf(createBody(input, { environment: SHELL, folder: folder.path }))
}

const [plain, ...cases] = readCases()
test('a plain container has the fields that the stock CLI gives it', () => {
  assert.deepEqual(fieldsOf(plain?.line ?? ''), plain?.right)
})
for (const { line, right } of cases)
  test(`create ${line}: ${right === REFUSED ? 'is refused' : 'asks for the right container'}`, () => {
    if (right === REFUSED) assert.throws(() => fieldsOf(line))
    else assert.deepEqual(beyond(fieldsOf(plain?.line ?? ''), fieldsOf(line)), right)
  })
