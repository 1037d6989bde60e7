import assert from 'node:assert/strict'
import { readFileSync, rmSync, statfsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { diskUseOf, type DiskUse } from '../../src/features/disk-cleanup/node/disk-pressure-manager.ts'
import { run, type Lab } from './lab.ts'
import { eventually } from './until.ts'

const WAIT_MS = 90_000
const WARNING = /WARNING: This host (is short of disk space|gets no new tasks)/

/** An ext4 of its own as the data root of a lab's host. It goes with the lab. */
export class SmallDisk {
  readonly #lab: Lab
  readonly #host: number

  private constructor(lab: Lab, host: number) {
    this.#lab = lab
    this.#host = host
  }

  /** Before the host's daemon starts. */
  static async mount(lab: Lab, host: number, megabytes: number, inodes = 20_000): Promise<SmallDisk> {
    const disk = new SmallDisk(lab, host)
    await disk.#run(`truncate -s ${megabytes}MB disk; mkfs.ext4 -q -m 0 -N ${inodes} disk; mkdir data`)
    await disk.remount()
    return disk
  }

  /** After a reboot of the host. */
  async remount(): Promise<void> {
    await this.#run('mount -o loop disk data')
  }

  /** As this machine reaches it: the mount is in the host's namespace only. */
  get folder(): string {
    return join('/proc', readFileSync(join(this.#home, 'host.pid'), 'utf8').trim(), 'root', this.#home, 'data')
  }

  get use(): DiskUse {
    return diskUseOf(statfsSync(this.folder))
  }

  /** Grows a file that is not the daemon's, until so much of the disk is used. */
  async fillTo(percent: number): Promise<void> {
    const { totalBytes, bytesPercent } = this.use
    const more = Math.floor((totalBytes * (percent - bytesPercent)) / 100)
    if (more <= 0) return
    const ballast = join(this.folder, 'ballast')
    const size = more + (statSync(ballast, { throwIfNoEntry: false })?.size ?? 0)
    const { status, stderr } = await run('fallocate', ['-l', String(size), ballast])
    assert.equal(status, 0, stderr)
  }

  /** Keeps the disk that full until its daemon has cleaned all that it may, and says that this has not helped. */
  async press(percent: number, warning = WARNING): Promise<void> {
    await eventually(`h${this.#host} warns of its disk`, WAIT_MS, async () => {
      await this.fillTo(percent)
      return warning.test((await this.#lab.docker(this.#host, 'info')).stderr) || undefined
    })
  }

  /** Removes what fillTo() added, and waits until the daemon has seen that. */
  async relieve(): Promise<void> {
    rmSync(join(this.folder, 'ballast'), { force: true })
    await eventually(`h${this.#host} has room`, WAIT_MS, async () => {
      const { status, stderr } = await this.#lab.docker(this.#host, 'info')
      return (status === 0 && !WARNING.test(stderr)) || undefined
    })
  }

  get #home(): string {
    return join(this.#lab.folder, `h${this.#host}`)
  }

  async #run(script: string): Promise<void> {
    const { status, stderr } = await this.#lab.lab(
      'exec',
      String(this.#host),
      'sh',
      '-ec',
      `cd "$0"; ${script}`,
      this.#home,
    )
    assert.equal(status, 0, stderr)
  }
}
