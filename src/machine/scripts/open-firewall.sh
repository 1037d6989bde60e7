#!/bin/sh
# [4|6 SOURCE PORT PROTOCOL]…: opens ports now and for later boots, and prints each firewall that it found.
set -e
open_nftables() {
  saved=/etc/nftables.conf
  [ ! -e /etc/sysconfig/nftables.conf ] || saved=/etc/sysconfig/nftables.conf
  while [ $# -gt 0 ]; do
    rule="insert rule inet filter input ip${1#4} saddr $2 $4 dport $3 accept"
    nft "$rule"
    if grep -qs 'chain input' "$saved" && ! grep -qxF "$rule" "$saved"; then
      printf '\n%s\n' "$rule" >>"$saved"
    fi
    shift 4
  done
  echo nftables
}

# The saved rules are edited, since saving anew would also store those of Docker and Shoal.
open_iptables() {
  found=
  while [ $# -gt 0 ]; do
    program=ip${1#4}tables saved=/etc/iptables/rules.v$1 rule="INPUT -s $2 -p $4 --dport $3 -j ACCEPT"
    shift 4
    "$program" -S INPUT 2>/dev/null | grep -qvx -e '-P INPUT ACCEPT' || continue
    # shellcheck disable=SC2086 # the rule's words
    "$program" -w -C $rule 2>/dev/null || "$program" -w -I $rule
    [ -e "$saved" ] || saved=/etc/sysconfig/$program
    if grep -qsx '\*filter' "$saved"; then
      grep -qxF -e "-I $rule" "$saved" ||
        sed -i --follow-symlinks "/^\*filter/,/^COMMIT/s|^COMMIT|-I $rule\n&|" "$saved"
      found=${found:-iptables}
    else found='iptables, but only until the next boot: add the same rules to whatever loads yours'
    fi
  done
  [ -z "$found" ] || echo "$found"
}

if ufw status 2>/dev/null | grep -q '^Status: active'; then
  while [ $# -gt 0 ]; do
    ufw prepend allow from "$2" to any port "$3" proto "$4" >/dev/null
    shift 4
  done
  echo ufw
elif firewall-cmd -q --state 2>/dev/null; then
  # Each call takes long, so one has all rules: they replace the arguments.
  left=$#
  while [ "$left" -gt 0 ]; do
    set -- "$@" "--add-rich-rule=rule family=ipv$1 source address=$2 port port=$3 protocol=$4 accept"
    shift 4
    left=$((left - 4))
  done
  firewall-cmd -q "$@"
  firewall-cmd -q --permanent "$@"
  echo firewalld
else
  # A host may have rules in both.
  if nft list chain inet filter input >/dev/null 2>&1; then open_nftables "$@"; fi
  open_iptables "$@"
fi
