/** An instruction of classic BPF: struct sock_filter in linux/filter.h. */
export interface FilterInstruction {
  readonly code: number
  readonly jt: number
  readonly jf: number
  readonly k: number
}

/** The opcodes in libseccomp's filters. `more` is BPF_JGT, `anyBit` is BPF_JSET, and `end` is BPF_RET. */
export const OP = { load: 0x20, jump: 0x05, equal: 0x15, more: 0x25, atLeast: 0x35, anyBit: 0x45, and: 0x54, end: 0x06 }
/** Offsets in struct seccomp_data. */
export const DATA = { call: 0, architecture: 4 }
const INSTRUCTION_BYTES = 8
/** Conditional jumps have 8 bits. */
const BRANCH_MAX = 0xff
const NUMBER_MAX = 0xffffffff

/**
 * System call numbers from `start` up to the next range's. The original filter sends them all to instruction `at`, or
 * to an identical return.
 */
interface Range {
  readonly start: number
  readonly at: number
}

/**
 * An equivalent seccomp filter that finds a system call by binary search. libseccomp's filters compare one number after
 * another, and the kernel runs them for every number when it loads them (D-213). A filter with instructions of other
 * kinds is returned as it is.
 */
export function compactFilter(bytes: Buffer): Buffer {
  const program = readFilter(bytes)
  const architectures = namedArchitectures(program)
  if (architectures === undefined) return bytes
  const writer = new FilterWriter(program)
  const starts = rangeStarts(program)
  let next: number | undefined
  // The first entry is the default case, for all architectures that the filter does not name.
  for (const architecture of [unusedArchitecture(architectures), ...architectures]) {
    const ranges = rangesOf(program, architecture, starts)
    if (ranges === undefined) return bytes
    const body = writer.emitBinarySearch(ranges)
    next = next === undefined ? body : writer.branch(OP.equal, architecture, body, next)
  }
  writer.load(DATA.architecture, next ?? 0)
  const compact = writer.program()
  return compact.length < program.length ? writeFilter(compact) : bytes
}

export function readFilter(bytes: Buffer): readonly FilterInstruction[] {
  return Array.from({ length: Math.floor(bytes.length / INSTRUCTION_BYTES) }, (_, index) => {
    const at = index * INSTRUCTION_BYTES
    return {
      code: bytes.readUInt16LE(at),
      jt: bytes.readUInt8(at + 2),
      jf: bytes.readUInt8(at + 3),
      k: bytes.readUInt32LE(at + 4),
    }
  })
}

export function writeFilter(program: readonly FilterInstruction[]): Buffer {
  const bytes = Buffer.alloc(program.length * INSTRUCTION_BYTES)
  program.forEach(({ code, jt, jf, k }, index) => {
    const at = index * INSTRUCTION_BYTES
    bytes.writeUInt16LE(code, at)
    bytes.writeUInt8(jt, at + 2)
    bytes.writeUInt8(jf, at + 3)
    bytes.writeUInt32LE(k, at + 4)
  })
  return bytes
}

/** The architectures that the filter tests for at its start; undefined if the filter has an unexpected structure. */
function namedArchitectures(program: readonly FilterInstruction[]): readonly number[] | undefined {
  const known = new Set(Object.values(OP))
  const [first] = program
  const loadsArchitecture = ({ code, k }: FilterInstruction): boolean => code === OP.load && k === DATA.architecture
  if (
    first === undefined ||
    !loadsArchitecture(first) ||
    program.slice(1).some(each => loadsArchitecture(each) || !known.has(each.code))
  )
    return undefined
  const found = new Set<number>()
  const waiting = [1]
  for (let at = waiting.pop(); at !== undefined; at = waiting.pop()) {
    const { code, jt, jf, k } = program[at] ?? { code: 0, jt: 0, jf: 0, k: 0 }
    if (code === OP.equal) {
      found.add(k)
      waiting.push(at + 1 + jt, at + 1 + jf)
    } else if (code === OP.jump) waiting.push(at + 1 + k)
    else if (code !== OP.load && code !== OP.end) return undefined
  }
  return [...found]
}

function unusedArchitecture(architectures: readonly number[]): number {
  let value = 0
  while (architectures.includes(value)) value += 1
  return value
}

/** Numbers at which a comparison in the filter can change its result. */
function rangeStarts(program: readonly FilterInstruction[]): readonly number[] {
  const compared = program.filter(({ code }) => code === OP.equal || code === OP.more || code === OP.atLeast)
  return [...new Set([0, ...compared.flatMap(({ k }) => [k, k + 1])])]
    .filter(start => start <= NUMBER_MAX)
    .sort((a, b) => a - b)
}

function rangesOf(
  program: readonly FilterInstruction[],
  architecture: number,
  starts: readonly number[],
): readonly Range[] | undefined {
  const ranges: Range[] = []
  for (const start of starts) {
    const at = decide(program, architecture, start)
    if (at === undefined) return undefined
    const last = ranges.at(-1)
    if (last === undefined || !hasSameOutcome(program, last.at, at)) ranges.push({ start, at })
  }
  return ranges
}

/** Runs the filter up to the instruction that returns or reads an argument. Undefined if it meets a bit operation. */
function decide(program: readonly FilterInstruction[], architecture: number, call: number): number | undefined {
  let value = architecture
  for (let at = 1; ; at += 1) {
    const { code, jt, jf, k } = program[at] ?? { code: 0, jt: 0, jf: 0, k: 0 }
    if (code === OP.end) return at
    if (code === OP.load) {
      if (k !== DATA.call) return at
      value = call
    } else if (code === OP.jump) at += k
    else if (code === OP.equal) at += value === k ? jt : jf
    else if (code === OP.more) at += value > k ? jt : jf
    else if (code === OP.atLeast) at += value >= k ? jt : jf
    else return undefined
  }
}

function hasSameOutcome(program: readonly FilterInstruction[], a: number, b: number): boolean {
  return a === b || (program[a]?.code === OP.end && program[b]?.code === OP.end && program[a].k === program[b].k)
}

/**
 * Writes a filter backwards, since BPF only jumps forwards. A position counts the instructions from there to the end.
 */
class FilterWriter {
  readonly #source: readonly FilterInstruction[]
  readonly #reversed: FilterInstruction[] = []
  readonly #copies = new Map<number, number>()
  readonly #returnPositions = new Map<number, number>()

  constructor(source: readonly FilterInstruction[]) {
    this.#source = source
  }

  program(): readonly FilterInstruction[] {
    return this.#reversed.toReversed()
  }

  /** Reads a field, then continues at `next`. */
  load(field: number, next: number): number {
    return this.#emitBefore(next, { code: OP.load, jt: 0, jf: 0, k: field })
  }

  branch(code: number, k: number, yes: number, no: number): number {
    // A target out of range is reached through an added jump. Leave room for the one for `no`, which would move `yes`
    // one instruction further away.
    const [jt, jf] = [this.#withinBranchRange(yes, 1), this.#withinBranchRange(no, 0)]
    const length = this.#reversed.length
    return this.#add({ code, jt: length - jt, jf: length - jf, k })
  }

  emitBinarySearch(ranges: readonly Range[]): number {
    const [only] = ranges
    if (ranges.length === 1 && only !== undefined) return this.#copy(only.at)
    return this.load(DATA.call, this.#searchIn(ranges))
  }

  #searchIn(ranges: readonly Range[]): number {
    const middle = ranges.length >> 1
    const split = ranges[middle]
    if (split === undefined || middle === 0) return this.#copy(ranges[0]?.at ?? 0)
    const upper = this.#searchIn(ranges.slice(middle))
    const lower = this.#searchIn(ranges.slice(0, middle))
    return this.branch(OP.atLeast, split.start, upper, lower)
  }

  /** Copies the source's code from an instruction on. */
  #copy(at: number): number {
    const instruction = this.#source[at]
    if (instruction === undefined) throw new RangeError(`the filter has no instruction ${at}`)
    const { code, jt, jf, k } = instruction
    if (code === OP.end) return this.#emitReturn(instruction)
    const known = this.#copies.get(at)
    if (known !== undefined) return known
    const position =
      code === OP.jump
        ? this.#copy(at + 1 + k)
        : code === OP.load || code === OP.and
          ? this.#emitBefore(this.#copy(at + 1), instruction)
          : this.branch(code, k, this.#copy(at + 1 + jt), this.#copy(at + 1 + jf))
    this.#copies.set(at, position)
    return position
  }

  /** Emits a return. It is duplicated if the previous one is out of reach, which costs no more than a jump. */
  #emitReturn(instruction: FilterInstruction): number {
    const known = this.#returnPositions.get(instruction.k)
    if (known !== undefined && this.#reversed.length - known < BRANCH_MAX) return known
    const position = this.#add(instruction)
    this.#returnPositions.set(instruction.k, position)
    return position
  }

  #emitBefore(next: number, instruction: FilterInstruction): number {
    if (next !== this.#reversed.length) this.#jump(next)
    return this.#add(instruction)
  }

  #withinBranchRange(position: number, room: number): number {
    return this.#reversed.length + room - position > BRANCH_MAX ? this.#jump(position) : position
  }

  #jump(position: number): number {
    return this.#add({ code: OP.jump, jt: 0, jf: 0, k: this.#reversed.length - position })
  }

  #add(instruction: FilterInstruction): number {
    return this.#reversed.push(instruction)
  }
}
