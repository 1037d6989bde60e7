/** The layout of src/features, which CONTRIBUTING.md describes. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'node:test'
import { groupBy } from '../../src/base/group-by.ts'
import { SIDES } from './layers.ts'
import { readSources, tidy } from './tidy.ts'

const README_WORDS_MAX = 300
const FOLDER_FILES_MAX = 40
const FEATURES = readdirSync('src/features').filter(name => !name.includes('.'))

test('a feature consists of a short README, its protocol and its sides', () => {
  for (const feature of FEATURES) {
    const words = readFileSync(`src/features/${feature}/README.md`, 'utf8').match(/\S*\w\S*/g) ?? []
    assert.ok(words.length <= README_WORDS_MAX, `the README of ${feature} has ${words.length} words`)
    for (const name of readdirSync(`src/features/${feature}`))
      assert.ok(/\.(md|proto)$/.test(name) || name.replace(/\..*/, '') in SIDES, `${feature}/${name} is no side`)
  }
})

test(`no source folder has more than ${FOLDER_FILES_MAX} hand-written files`, () => {
  const sources = readSources('.').filter(({ path }) => !/^(test|src\/api\/generated)\/|\.test\.ts$/.test(path))
  for (const [folder, files] of groupBy(sources, ({ path }) => dirname(path)))
    assert.ok(files.length <= FOLDER_FILES_MAX, `${folder} has ${files.length} files`)
})

test('features import the core and models, and the core imports only the lists', () => {
  const imports: readonly (readonly [path: string, specifier: string, isAllowed: boolean])[] = [
    ['src/features/a/manager.ts', '../../../manager/store/object-store.ts', true],
    ['src/features/a/manager.ts', 'node:fs', false],
    ['src/features/a/manager.ts', './node.ts', false],
    ['src/features/a/node.ts', 'node:fs', true],
    ['src/features/a/cli/run.ts', '../manager.ts', false],
    ['src/features/a/model.ts', './api.ts', false],
    ['src/features/a/api.ts', '../b/model.ts', true],
    ['src/features/a/api.ts', '../b/api.ts', false],
    ['manager/control/check.ts', '../../src/features/a/model.ts', false],
    ['manager/manager.ts', '../src/features/manager.ts', false],
    ['src/daemon/daemon.ts', '../features/node.ts', true],
    ['src/daemon/daemon.ts', '../features/previews/node.ts', false],
    ['src/daemon/host.ts', '../features/ingress/node/local-ingress.ts', false],
    ['src/features/a/node.ts', '../../daemon/node-feature.ts', true],
    ['src/features/a/node.ts', '../../daemon/host.ts', false],
    ['src/features/node.ts', '../daemon/node-agent.ts', false],
    ['src/cli/up/up.ts', '../../features/previews/cli/load.ts', true],
  ]
  for (const [path, specifier, isAllowed] of imports) {
    const faults = tidy([{ path, text: `import { x } from '${specifier}'` }])
    assert.equal(faults.length === 0, isAllowed, `${path} imports ${specifier}`)
  }
})

test('the layers also apply to imports on demand', () => {
  const text = 'await import("../features/access/node/team-access.ts")'
  assert.equal(tidy([{ path: 'src/daemon/daemon.ts', text }]).length, 1)
})
