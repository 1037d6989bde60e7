/** Makes a failing sequence smaller while it fails in the same way. */
import type { Build, Sequence } from './build.ts'
import { compare, type Bench, type Mismatch } from './compare.ts'

export interface Failure {
  /** Its last build is the one that differs. */
  readonly sequence: Sequence
  readonly mismatch: Mismatch
}

/** Something that can be taken out of all builds of a sequence. */
interface Parts {
  list(build: Build): readonly string[]
  remove(build: Build, parts: readonly string[]): Build
}

const FLAG = /(?<=\s)--[a-z]+(?:=\S*)? (?<!--from=\S* )/g
const COMMAND = /(?<=; |^RUN (?:--\S+ )*)[^-;[<][^;\n]*; /g

/** Parts of instructions, which `pattern` finds. */
function fragments(pattern: RegExp): Parts {
  return {
    list: ({ dockerfile }) => dockerfile.flatMap(text => text.match(pattern) ?? []),
    remove: (build, parts) => ({
      ...build,
      dockerfile: build.dockerfile.map(text => text.replace(pattern, part => (parts.includes(part) ? '' : part))),
    }),
  }
}

const PARTS: readonly Parts[] = [
  {
    list: ({ dockerfile }) => dockerfile,
    remove: (build, parts) => ({ ...build, dockerfile: build.dockerfile.filter(text => !parts.includes(text)) }),
  },
  {
    list: ({ files }) => files.map(({ path }) => path),
    remove: (build, parts) => {
      const files = build.files.filter(
        ({ path, type, text = '' }) => !parts.includes(path) && !(type === 'link' && parts.includes(text)),
      )
      return { ...build, files }
    },
  },
  {
    list: ({ flags }) => flags,
    remove: (build, parts) => ({ ...build, flags: build.flags.filter(flag => !parts.includes(flag)) }),
  },
  fragments(FLAG),
  fragments(COMMAND),
]

/** A name that is neither a stage nor a context would be looked for in a registry. */
function isSelfContained({ dockerfile, flags }: Build): boolean {
  const text = dockerfile.join('\n')
  const defined = `${text}\n${flags.join('\n')}`.match(/(?<= AS |--build-context=)\w+/g) ?? []
  const used = text.toLowerCase().match(/(?<=from=|^from )(s\d|named|pinned)\b/gm) ?? []
  return text.includes('FROM ') && used.every(name => defined.some(each => each === name))
}

/** Such as `file`, `history` or `outcome`, and which side has it. */
export function kindOf({ differences: [first] }: Mismatch): string {
  const side = [first?.expected, first?.actual].map(text => (text === undefined || text === 'success' ? '-' : '+'))
  return `${first?.subject.split(' ')[0]}${side.join('')}`
}

export async function shrink(bench: Bench, failure: Failure, triesMax: number): Promise<Failure> {
  let smallest = failure
  let tries = 0
  const attempt = async (sequence: Sequence): Promise<boolean> => {
    if (!sequence.every(isSelfContained) || tries++ >= triesMax) return false
    const { mismatches } = await compare(bench, sequence, [failure.mismatch.oracle])
    const mismatch = mismatches.find(each => kindOf(each) === kindOf(failure.mismatch))
    if (mismatch !== undefined) smallest = { sequence: sequence.slice(0, mismatch.at + 1), mismatch }
    return mismatch !== undefined
  }
  if (failure.sequence.length > 1 && !(await attempt(failure.sequence.slice(-1))))
    for (const build of failure.sequence.slice(0, -1)) await attempt(smallest.sequence.filter(each => each !== build))
  for (const kind of PARTS) {
    // Halves first: most parts have nothing to do with the difference.
    const removeSome = async (parts: readonly string[]): Promise<void> => {
      if (parts.length === 0 || (await attempt(smallest.sequence.map(build => kind.remove(build, parts))))) return
      if (parts.length === 1) return
      await removeSome(parts.slice(parts.length >> 1))
      await removeSome(parts.slice(0, parts.length >> 1))
    }
    await removeSome([...new Set(smallest.sequence.flatMap(build => kind.list(build)))])
  }
  return smallest
}
