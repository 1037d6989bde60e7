import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { platform } from 'node:process'
import type { CliContext } from '../cli-context.ts'

/** Opens a file with its default program. explorer.exe does too, but always reports a failure. */
const WINDOWS_OPENER = 'rundll32'

/** The program that opens a file in the user's browser; undefined without a desktop. */
export function findBrowser({ BROWSER, DISPLAY, WAYLAND_DISPLAY }: CliContext['environment']): string | undefined {
  if (BROWSER !== undefined && BROWSER !== '') return BROWSER
  if (platform === 'darwin') return 'open'
  if (platform === 'win32') return WINDOWS_OPENER
  return `${DISPLAY ?? ''}${WAYLAND_DISPLAY ?? ''}` === '' ? undefined : 'xdg-open'
}

/**
 * Opens a URL through a private HTML file that redirects to it. This keeps the URL off the browser's command line,
 * which all users of the machine can read.
 * @returns a function that removes the file
 */
export function openInBrowser({ environment, stderr }: CliContext, browser: string, link: string): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-dashboard-'))
  const file = join(folder, 'open.html')
  const page = `<!doctype html><meta http-equiv="refresh" content="0;url=${link}"><a href="${link}">Open Shoal</a>\n`
  writeFileSync(file, page, { mode: 0o600 })
  const complain = (): void => void stderr.write(`${browser} could not open a browser: open the link yourself.\n`)
  const args = browser === WINDOWS_OPENER ? ['url.dll,FileProtocolHandler', file] : [file]
  // In a process group of its own, so that ctrl-C does not end the browser.
  const child = spawn(browser, args, { env: environment, stdio: 'ignore', detached: true })
  child.once('error', complain)
  child.once('exit', status => {
    if (status !== 0) complain()
  })
  child.unref()
  return () => rmSync(folder, { recursive: true, force: true })
}
