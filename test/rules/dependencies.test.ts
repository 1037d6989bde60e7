/** Audits and scanners skip `devDependencies`, so no shipped library may be among them. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import ts from 'typescript'
import { readSources } from './tidy.ts'

interface Lock {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly dev?: boolean }>>
}

const { dependencies, bundleDependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
  readonly dependencies: Readonly<Record<string, string>>
  readonly bundleDependencies: readonly string[]
}
const { 'raft-ts': raft, ...fetched } = dependencies

test('the packages that product code imports, and no others, are declared as dependencies', () => {
  const imported = readSources('.')
    .filter(({ path }) => /^(src|agent|manager)\/.*(?<!\.test)\.tsx?$/.test(path))
    .flatMap(({ text }) => ts.preProcessFile(text, true, true).importedFiles)
    .flatMap(({ fileName }) => /^(?!\.|node:)(@[^/]+\/)?[^/]+/.exec(fileName)?.[0] ?? [])
  // The packages with machine code stay outside the bundles, which load them by these names.
  assert.deepEqual(Object.keys(dependencies).sort(), [...new Set([...imported, 'classic-level', 'koffi'])].sort())
})

test('raft-ts is our workspace and travels inside the npm package, so no installation asks a registry for it', () => {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as Lock
  assert.deepEqual(packages['node_modules/raft-ts'], { resolved: 'manager/raft-ts', link: true })
  assert.deepEqual([raft, bundleDependencies], [packages['manager/raft-ts']?.version, ['raft-ts']])
})

test('the copy of each library that gets bundled has the declared version, and is audited', () => {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as Lock
  for (const [name, version] of Object.entries(fetched)) {
    const locked = packages[`node_modules/${name}`]
    assert.deepEqual([locked?.version, locked?.dev], [version, undefined], name)
  }
})
