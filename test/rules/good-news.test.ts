/** The tables of docs/architecture/good-news name messages and tests that exist. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'

const FOLDER = 'docs/architecture/good-news'
const ROWS = readdirSync(FOLDER).flatMap(name =>
  readFileSync(`${FOLDER}/${name}`, 'utf8')
    .split('\n')
    .filter(line => line.startsWith('|'))
    .slice(2)
    .map(line => line.split(' | ')),
)

test('each message of the tables of good news is in the product', () => {
  const product = ['src', 'agent', 'manager', 'deploy']
    .flatMap(folder => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => `${folder}/${name}`))
    .filter(path => /(?<!\.test|\.d)\.(tsx?|sh)$/.test(path))
    .map(path => readFileSync(path, 'utf8'))
  const isMissing = (cell: string): boolean => {
    const message = /: `([^`]+)`/.exec(cell)?.[1]
    return message === undefined || !product.some(text => text.includes(message))
  }
  assert.ok(ROWS.length > 0)
  assert.deepEqual(ROWS.map(([cell = '']) => cell).filter(isMissing), [])
})

test('each test of the tables of good news exists', () => {
  const isMissing = (cell: string): boolean => {
    const [, file = '', name = ''] = /^`(.+\.test\.ts)` "(.+)" \|$/.exec(cell) ?? []
    return !existsSync(file) || !readFileSync(file, 'utf8').includes(name)
  }
  assert.deepEqual(ROWS.map(([, , cell = '']) => cell).filter(isMissing), [])
})
