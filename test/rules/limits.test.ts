/** A row of the page of limits names its constants in comments: <!-- FILE NAME… -->. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

const UNITS: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, days: 86_400 }
/** A constant may have the number as it is written, or as a share or in milliseconds. */
const OTHER_UNITS: Readonly<Record<string, (number: number) => number>> = {
  '%': number => number / 100,
  seconds: number => number * 1_000,
  minutes: number => number * 60_000,
}

function numbersIn(text: string): readonly number[] {
  return [...text.matchAll(/(\d[\d,]*(?:\.\d+)?)(?: ?(%|\w+))?/g)].flatMap(([, digits = '', unit = '']) => {
    const number = Number(digits.replaceAll(',', '')) * (UNITS[unit] ?? 1)
    return [number, OTHER_UNITS[unit]?.(number) ?? number]
  })
}

/** The value of a constant in TypeScript or C that is a product of numbers and powers; NaN for any other. */
function valueOf(path: string, name: string): number {
  const pattern = new RegExp(`(?:const ${name} =|#define ${name}) \\(?([\\d_. *]+)`)
  const [, product = 'none'] = pattern.exec(readFileSync(path, 'utf8')) ?? []
  return product
    .replaceAll('_', '')
    .split(' * ')
    .map(factor => factor.split(' ** ').map(Number))
    .reduce((value, [base = NaN, exponent = 1]) => value * base ** exponent, 1)
}

test('the page of limits has the values of the constants that it names', () => {
  const named = readFileSync('docs/reference/limits.md', 'utf8')
    .split('\n')
    .flatMap(row =>
      [...row.matchAll(/<!-- (\S+) ([^>]+) -->/g)].flatMap(([, path = '', names = '']) =>
        names.split(' ').map(name => ({ path, name, text: row.split('|')[2]?.replace(/<!--.*/, '') ?? '' })),
      ),
    )
  assert.ok(named.length > 50)
  const wrong = named.filter(({ path, name, text }) => !numbersIn(text).includes(valueOf(path, name)))
  assert.deepEqual(
    wrong.map(({ path, name, text }) => `${path}: ${name} is ${valueOf(path, name)}, and the page says${text}`),
    [],
  )
})
