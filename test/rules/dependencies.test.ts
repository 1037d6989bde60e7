/** Audits and scanners skip `devDependencies`, so no shipped library may be among them. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import ts from 'typescript'
import { readSources } from './tidy.ts'

const BUNDLED = 'deploy/package/bundled/package.json'
/** Packages with machine code, which cannot be bundled. */
const NATIVE = ['classic-level', 'koffi']

interface Lock {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly dev?: boolean }>>
}

const dependenciesOf = (file: string): Readonly<Record<string, string>> =>
  (JSON.parse(readFileSync(file, 'utf8')) as { dependencies: Record<string, string> }).dependencies

test('the packages that product code imports, and no others, are declared as dependencies', () => {
  const imported = readSources('.')
    .filter(({ path }) => /^(src|agent|manager)\/.*(?<!\.test)\.tsx?$/.test(path))
    .flatMap(({ text }) => ts.preProcessFile(text, true, true).importedFiles)
    .flatMap(({ fileName }) => /^(?!\.|node:|raft-ts\/)(@[^/]+\/)?[^/]+/.exec(fileName)?.[0] ?? [])
  const bundled = new Set(imported.filter(name => !NATIVE.includes(name)))
  assert.deepEqual(Object.keys(dependenciesOf(BUNDLED)).sort(), [...bundled].sort())
})

test('an installation fetches only the packages with machine code', () => {
  assert.deepEqual(Object.keys(dependenciesOf('package.json')), NATIVE, `declare other libraries in ${BUNDLED}`)
})

test('the copy of each library that gets bundled has the declared version, and is audited', () => {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as Lock
  for (const [name, version] of Object.entries(dependenciesOf(BUNDLED))) {
    const locked = packages[`node_modules/${name}`]
    assert.deepEqual([locked?.version, locked?.dev], [version, undefined], name)
  }
})
