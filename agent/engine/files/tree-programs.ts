import { Readable } from 'node:stream'
import { lendsBody, type LentBody } from '../../../src/base/descriptors.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { KernelProcesses, RunResult } from '../../kernel/kernel.ts'
import { nameOfLatin1 } from './file-name.ts'
import { refusal } from './unpack-errors.ts'

export interface UnpackReport {
  /** The SHA-256 of a layer's tar, in hexadecimal; '-' for other archives. */
  readonly digest: string
  readonly tarBytes: number
  /** Bytes of the unpacked files. */
  readonly fileBytes: number
}

/** A tar in a file that may still grow, read by agent/trees/follow.c. */
export interface FollowedTar {
  readonly fd: number
  /** A line with the file's new length whenever it has grown. Ends when the file is complete. */
  readonly lengths: Readable
  /** The program that decompresses the file; '' for a plain tar. */
  readonly tool: string
  /** Size limit of the decompressed tar: the larger of this value and `ratioMax` times the file's length so far. */
  readonly bytesFree: number
  readonly ratioMax: number
  readonly onRead: (bytes: number) => void
}

/** A record of agent/trees/list.c. */
export interface ListedFile {
  readonly path: string
  /** 0 means that the helper skipped the file and everything below it, which the caller must read itself. */
  readonly mode: number
  /** "UID:GID" */
  readonly owner: string
  /** SHA-256; '' for a directory. */
  readonly content: string
}

interface UnpackOptions {
  readonly signal?: AbortSignal | undefined
  readonly refusal?: typeof refusal
}

/** Runs the monitor's helper programs for file trees: agent/trees/{follow,list,pack,parts,tree,unpack}.c. */
export class TreePrograms {
  readonly #monitorPath: string
  readonly #processes: Pick<KernelProcesses, 'run' | 'filter'>

  constructor(monitorPath: string, processes: Pick<KernelProcesses, 'run' | 'filter'>) {
    this.#monitorPath = monitorPath
    this.#processes = processes
  }

  /** Standard output of a program. */
  output(...argv: readonly string[]): AsyncIterable<Uint8Array> {
    return this.#processes.filter([this.#monitorPath, ...argv])
  }

  async *list(directory: string): AsyncIterable<readonly ListedFile[]> {
    let rest = ''
    for await (const chunk of this.output('--list', directory)) {
      const records = `${rest}${Buffer.from(chunk).toString('latin1')}`.split('\0')
      rest = records.pop() ?? ''
      yield records.map(record => {
        const [, mode, owner = '', content = '', path = ''] = /^(\d+) (\S*) (\S*) (.*)/s.exec(record) ?? []
        return { path: nameOfLatin1(path), mode: Number(mode), owner, content }
      })
    }
  }

  /** Runs `--pack`, whose tar goes to a client's connection in chunks. @throws `tool-failed` */
  async packTo(fd: number, argv: readonly string[], signal: AbortSignal): Promise<void> {
    const { code, stderr } = await this.#processes.run([this.#monitorPath, '--pack-body', ...argv], { fd, signal })
    if (code !== 0) throw new ShoalError('invalid-argument', 'tool-failed', `packing: ${stderr.toString().trim()}`)
  }

  /**
   * Runs `--unpack` on a tar stream or, given another helper's arguments, on that helper's output through a direct
   * pipe.
   * @throws the helper's error, converted by `refusal`
   */
  async unpack(
    argv: readonly string[],
    tar: AsyncIterable<Uint8Array> | readonly string[],
    options: UnpackOptions = {},
  ): Promise<UnpackReport> {
    const lent = 'lend' in tar && lendsBody(tar) ? tar.lend() : undefined
    if (lent !== undefined) return this.unpackLent(argv, lent, options)
    const isProgram = Array.isArray(tar)
    const result = await this.#processes.run(
      isProgram
        ? [this.#monitorPath, '--pipe', String(tar.length), ...(tar as readonly string[]), '--unpack', ...argv]
        : [this.#monitorPath, '--unpack', ...argv],
      {
        ...(isProgram ? {} : { input: tar as AsyncIterable<Uint8Array> }),
        ...(options.signal === undefined ? {} : { signal: options.signal }),
      },
    )
    return parseReport(result, options.refusal)
  }

  /** Like unpack(), but the helper reads a request body from its connection, which is handed back afterwards. */
  async unpackLent(argv: readonly string[], lent: LentBody, options: UnpackOptions): Promise<UnpackReport> {
    try {
      const result = await this.#processes.run([this.#monitorPath, '--unpack-body', ...argv], {
        ...(options.signal === undefined ? {} : { signal: options.signal }),
        input: Readable.from([lent.head]),
        fd: lent.fd,
      })
      return parseReport(result, options.refusal)
    } finally {
      lent.giveBack()
    }
  }

  /** Like unpack(), for a file that may still grow. None of its bytes pass through this process. */
  async unpackFile(argv: readonly string[], tar: FollowedTar, options: UnpackOptions): Promise<UnpackReport> {
    const limits = [tar.bytesFree, tar.ratioMax].map(limit => String(Math.min(limit, Number.MAX_SAFE_INTEGER)))
    // The helper prints its read position line by line, and finally the report.
    let lastLine = ''
    let rest = ''
    const result = await this.#processes.run(
      [this.#monitorPath, '--unpack-file', tar.tool, ...limits, '--unpack', ...argv],
      {
        ...(options.signal === undefined ? {} : { signal: options.signal }),
        input: tar.lengths,
        fd: tar.fd,
        onStdout: chunk => {
          const lines = `${rest}${Buffer.from(chunk).toString()}`.split('\n')
          rest = lines.pop() ?? ''
          lastLine = lines.at(-1) ?? lastLine
          if (/^\d+$/.test(lastLine)) tar.onRead(Number(lastLine))
        },
      },
    )
    return parseReport({ ...result, stdout: Buffer.from(lastLine) }, options.refusal)
  }
}

function parseReport({ code, stdout, stderr }: RunResult, refuse = refusal): UnpackReport {
  if (code !== 0) {
    const [, kind = `status ${code}`, text = ''] = /^(\S+) (.*)/s.exec(stderr.toString().trimEnd()) ?? []
    throw refuse(kind, text)
  }
  const [digest = '', tarBytes, fileBytes] = stdout.toString().trim().split(' ')
  return { digest, tarBytes: Number(tarBytes), fileBytes: Number(fileBytes) }
}
