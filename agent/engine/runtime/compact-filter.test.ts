import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compactFilter, DATA, OP, readFilter, writeFilter, type FilterInstruction } from './compact-filter.ts'

const [X86_64, I386] = [0xc000003e, 0x40000003]
const [ALLOW, EPERM, ENOSYS, KILL] = [0x7fff0000, 0x50001, 0x50026, 0]
const FIRST_ARGUMENT = 16

function step(code: number, k: number, jt = 0, jf = 0): FilterInstruction {
  return { code, k, jt, jf }
}

/** Compares one number after another, as libseccomp does; each result follows its comparison. */
function chain(results: readonly (readonly [number, readonly FilterInstruction[]])[]): readonly FilterInstruction[] {
  return results.flatMap(([call, then]) => [step(OP.equal, call, 0, then.length), ...then])
}

const FLAGS = [
  step(OP.load, FIRST_ARGUMENT),
  step(OP.and, 0x7e020000),
  step(OP.equal, 0, 0, 1),
  step(OP.end, ALLOW),
  step(OP.end, EPERM),
]

function calls(count: number): readonly (readonly [number, readonly FilterInstruction[]])[] {
  return Array.from({ length: count }, (_, call) => [
    call,
    call % 56 === 0 ? FLAGS : [step(OP.end, call % 7 === 0 ? EPERM : ALLOW)],
  ])
}

function filter(): readonly FilterInstruction[] {
  const first = [step(OP.load, DATA.call), ...chain(calls(450)), step(OP.end, ENOSYS)]
  const second = [step(OP.load, DATA.call), ...chain(calls(300).toReversed()), step(OP.end, ENOSYS)]
  return [
    step(OP.load, DATA.architecture),
    step(OP.equal, X86_64, 1, 0),
    step(OP.jump, first.length),
    ...first,
    step(OP.equal, I386, 1, 0),
    step(OP.jump, second.length),
    ...second,
    step(OP.end, KILL),
  ]
}

/** Runs a filter as the kernel does. */
function run(program: readonly FilterInstruction[], data: Readonly<Record<number, number>>): number {
  let value = 0
  for (let at = 0; ; at += 1) {
    const { code, jt, jf, k } = program[at] ?? assert.fail(`the filter runs past its end at ${at}`)
    if (code === OP.end) return k
    if (code === OP.load) value = data[k] ?? 0
    else if (code === OP.and) value = (value & k) >>> 0
    else if (code === OP.jump) at += k
    else {
      const isTrue = code === OP.equal ? value === k : code === OP.more ? value > k : value >= k
      at += isTrue ? jt : jf
    }
  }
}

test('a compact seccomp filter decides as the long one does', () => {
  const long = filter()
  const compact = readFilter(compactFilter(writeFilter(long)))
  assert.ok(compact.length < long.length)
  for (const architecture of [X86_64, I386, 0, 0xc00000b7])
    for (const call of [...Array(500).keys(), 0x3fffffff, 0x40000000, 0x40000001, 0xffffffff])
      for (const argument of [0, 0x10000, 0x20000, 0x7e020000]) {
        const data = { [DATA.architecture]: architecture, [DATA.call]: call, [FIRST_ARGUMENT]: argument }
        assert.equal(run(compact, data), run(long, data), JSON.stringify(data))
      }
})

test('a seccomp filter that decides by bits of a number stays as it is', () => {
  const byBits = writeFilter([
    step(OP.load, DATA.architecture),
    step(OP.equal, X86_64, 1, 0),
    step(OP.end, KILL),
    step(OP.load, DATA.call),
    step(OP.anyBit, 0x40000000, 0, 1),
    step(OP.end, EPERM),
    step(OP.end, ALLOW),
  ])
  assert.equal(compactFilter(byBits), byBits)
})
