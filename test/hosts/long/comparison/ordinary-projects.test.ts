/** The projects of the folder beside this file live under Compose, the last release and this checkout. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { assertSameLives } from './same-lives.ts'

const FOLDER = 'test/hosts/long/comparison/projects'

for (const hosts of [1, 3])
  test(`ordinary projects live as under Compose, on ${hosts === 1 ? 'one host' : 'three hosts'}`, async t => {
    await assertSameLives(t, 'shoalordinary', hosts, () => readdirSync(FOLDER).map(name => join(FOLDER, name)))
  })
