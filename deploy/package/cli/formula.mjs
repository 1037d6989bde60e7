/**
 * node deploy/package/cli/formula.mjs --tarball FILE --url URL --homepage URL --out FOLDER: writes shoal.rb, the
 * Homebrew formula for the package of npm.mjs, which is served at --url.
 */
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fail } from '../programs.mjs'
import { DESCRIPTION, PROJECT, readFlags } from './parts.mjs'

const flags = readFlags({ tarball: undefined, url: undefined, homepage: undefined, out: undefined })
// Ruby would read \, " and # in a string.
for (const name of ['url', 'homepage'])
  if (!/^(https?|file):\/\/[^\s\\"#]+$/.test(flags[name])) fail(`--${name}: ${flags[name]} is not a plain URL`)

const formula = `class Shoal < Formula
  desc "${DESCRIPTION}"
  homepage "${flags.homepage}"
  url "${flags.url}"
  version "${PROJECT.version}"
  sha256 "${createHash('sha256').update(readFileSync(flags.tarball)).digest('hex')}"
  license "${PROJECT.license}"

  depends_on "node"

  def install
    libexec.install Dir["*"]
    (bin/"shoal").write <<~SH
      #!/bin/sh
      exec "#{Formula["node"].opt_bin}/node" --no-warnings -- "#{libexec}/bin/shoal.cjs" "$@"
    SH
    (bin/"shoal").chmod 0755
    generate_completions_from_executable(bin/"shoal", "completion")
  end

  test do
    assert_match version.to_s, shell_output("#{bin}/shoal --version")
    assert_match "needs Linux", shell_output("#{bin}/shoal daemon 2>&1", 1)
  end
end
`
mkdirSync(flags.out, { recursive: true })
writeFileSync(resolve(flags.out, 'shoal.rb'), formula)
console.log(resolve(flags.out, 'shoal.rb'))
