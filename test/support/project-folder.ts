import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

/** By path: a file's content, alone or with a mode, or a symbolic link. A path that ends with a slash is a folder. */
export type ProjectFiles = Readonly<
  Record<string, string | Uint8Array | { readonly text: string; readonly mode: number } | { readonly link: string }>
>

/** A temporary folder `shop`, with room for files beside it. */
export class ProjectFolder implements Disposable {
  readonly #above = realpathSync(mkdtempSync(join(tmpdir(), 'shoal-project-')))
  readonly path = join(this.#above, 'shop')

  constructor(files: ProjectFiles) {
    mkdirSync(this.path)
    this.write(files)
  }

  write(files: ProjectFiles): void {
    for (const [name, content] of Object.entries(files)) {
      const path = join(this.path, name)
      mkdirSync(name.endsWith('/') ? path : dirname(path), { recursive: true, mode: 0o755 })
      if (name.endsWith('/')) continue
      rmSync(path, { force: true })
      if (typeof content === 'object' && 'link' in content) symlinkSync(content.link, path)
      else {
        const isPlain = typeof content === 'string' || content instanceof Uint8Array
        writeFileSync(path, isPlain ? content : content.text)
        chmodSync(path, isPlain ? 0o644 : content.mode)
      }
    }
  }

  [Symbol.dispose](): void {
    rmSync(this.#above, { recursive: true })
  }
}
