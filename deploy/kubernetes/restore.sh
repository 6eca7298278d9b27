#!/usr/bin/env bash
# Restores the parliament of parliament.yaml, in the current namespace of kubectl.
#
#   bash restore.sh --fetch FOLDER     copies the daily backups into a new folder, and changes nothing
#   bash restore.sh BACKUP [FLAG...]   replaces the data of all priests; the arguments are those of `parliament restore`,
#                                      so a backup with accounts needs --new-secrets or --keep-secrets
#
# It needs `parliament` on the PATH, and the charter of that cluster in ./charter or PARLIAMENT_CHARTER. On a terminal it
# asks before it replaces anything, unless it has --yes. It stops at the first failure.
# Each run makes a new parliament for all volumes, so after a failure run it again, and start no priest in between.
set -euo pipefail

fail() { echo "restore.sh: $1" >&2; exit 2; }
asks=true words=()
for word; do if [[ $word == --yes ]]; then asks=false; else words+=("$word"); fi; done
set -- ${words[@]+"${words[@]}"}
[[ $# -ge 1 && ($1 != -* || ($1 == --fetch && $# == 2)) ]] || fail 'give a backup, or --fetch FOLDER'

pod=parliament-restore
state='The priests were not touched.'
work=$(mktemp -d)
has_pod=false
close_volume() { kubectl delete pod "$pod" --ignore-not-found --timeout=2m; }
finish() {
  local status=$?
  rm -rf "$work"
  ((status == 0)) && return
  if $has_pod; then close_volume || true; fi
  echo "restore.sh has failed. $state Remove the cause, and run it again." >&2
}
trap finish EXIT
trap 'exit 130' INT TERM

field() { kubectl get statefulset parliament -o "jsonpath={$1}"; }

# Another terminal may switch the context or its namespace meanwhile, so each call names both. A pod has no context.
context=$(command kubectl config current-context 2>/dev/null || true)
where=(${context:+"--context=$context"})
kubectl() { command kubectl ${where[@]+"${where[@]}"} "$@"; }
namespace=$(field .metadata.namespace)
where+=("--namespace=$namespace")
target="context ${context:-(none)}, namespace $namespace"
line="kubectl$(printf ' %q' "${where[@]}")"

# Starts a pod with the image, the user and the restrictions of a priest, and with this volume at /data.
open_volume() {
  has_pod=true
  close_volume
  field .spec.template.spec | node -e '
    const [, name, claimName] = process.argv
    const { containers, volumes, affinity, ...spec } = JSON.parse(fs.readFileSync(0))
    const { args, env, ports, lifecycle, startupProbe, livenessProbe, readinessProbe, ...priest } =
      containers.find((each) => each.name === "priest")
    priest.command = ["sleep", "infinity"]
    priest.volumeMounts.push({ name: "scratch", mountPath: "/scratch" })
    volumes.push({ name: "data", persistentVolumeClaim: { claimName } }, { name: "scratch", emptyDir: {} })
    Object.assign(spec, { containers: [priest], volumes, restartPolicy: "Never", terminationGracePeriodSeconds: 1 })
    const annotations = { "kubectl.kubernetes.io/default-container": priest.name }
    console.log(JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name, annotations }, spec }))
  ' "$pod" "$1" | kubectl create -f -
  kubectl wait --for=condition=Ready --timeout=10m "pod/$pod"
}

# kubectl can cut a stream short and still exit with 0. So each copy has the checksum of gzip, and adopt must say so.
if [[ $1 == --fetch ]]; then
  [[ ! -e $2 ]] || fail "$2 exists: name a new folder"
  open_volume parliament-backups
  kubectl exec "$pod" -- tar -C /data --exclude=lost+found -czf - . >"$work/backups.tgz"
  gzip -t "$work/backups.tgz"
  close_volume
  mkdir "$work/backups"
  tar -C "$work/backups" -xzf "$work/backups.tgz"
  chmod 700 "$work/backups"
  mv "$work/backups" "$2"
  ls -l "$2"
  exit
fi

charter=${PARLIAMENT_CHARTER:-charter}
parliament restore "$@" --charter "$charter" --dir "$work/restored" --json | tee "$work/backup.json"
tar -C "$work" -czf "$work/restored.tgz" restored

# The priests have the same names in every cluster, so only the charter's own authority tells staging from production.
# That is the one whose key it has, since ca.crt may also have others that both trust. The Secret only passes a pipe.
secret=$(field '.spec.template.spec.volumes[?(@.name=="charter")].secret.secretName')
kubectl get secret "$secret" -o json | node -e '
  // The message of an error could quote the Secret, so none is printed.
  const orNull = (read) => { try { return read() } catch { return null } }
  const data = orNull(() => JSON.parse(fs.readFileSync(0)).data)
  const [ours, theirs] = [
    (name) => fs.readFileSync(path.join(process.argv[1], name), "utf8"),
    (name) => Buffer.from(data[name], "base64").toString(),
  ].map((read) => {
    const textOf = (name) => orNull(() => read(name).trim())
    const keyIn = (name) => orNull(() => crypto.createPublicKey(textOf(name))) ?? []
    const keys = ["ca.key", "ca.key.new"].flatMap(keyIn)
    // Step 3 of a rotation overwrites the old key, and a copy may have no key. "init" has written the first certificate.
    const lacksKey = keys.length === 0 || (keys.length === 1 && textOf("ca.crt.new") !== null)
    return { keys, own: [...keys, ...(lacksKey ? ["ca.crt", "ca.crt.new"].flatMap(keyIn) : [])], secret: textOf("secret") }
  })
  const owns = (one, other) => one.keys.some((key) => other.own.some((each) => each.equals(key)))
  const hasKeys = ours.keys.length + theirs.keys.length > 0
  const isSame = hasKeys ? owns(ours, theirs) || owns(theirs, ours) : ours.secret && ours.secret === theirs.secret
  process.exit(isSame ? 0 : 1)
' -- "$charter" ||
  fail "$charter is not the charter of the parliament in $target: it shares no authority with the Secret $secret, or only one that neither of them has made. \
Point kubectl at the cluster that you mean, or use the charter of this one"

replicas=$(field .spec.replicas)
folders=("$work"/restored/*/)
count=${#folders[@]}
((replicas <= count)) || fail "there are $replicas pods, but the charter names $count priests: correct its config.json"
for ((n = 0; n < count; n++)); do
  [[ -d $work/restored/parliament-$n ]] || fail "the charter does not name parliament-$n: correct its config.json"
  # Otherwise the pod of this script would choose the volume's zone, without regard to the other priests.
  [[ $(kubectl get pvc "data-parliament-$n" -o 'jsonpath={.status.phase}') == Bound ]] ||
    fail "data-parliament-$n has no volume: apply parliament.yaml with $count replicas, and wait until its pods run"
done

echo "This replaces all data of the parliament in $target." >&2
node -e '
  const { from, date, keys, revision, accounts, secrets } = JSON.parse(fs.readFileSync(0))
  const facts = [`decree ${from.decree}`, date ? `dated ${date}` : "date not known", keys !== null && `keys: ${keys}`]
  console.error(`The backup is of parliament ${from.parliament}: ${facts.filter(Boolean).join(", ")}.`)
  if (accounts !== undefined) {
    const urls = secrets === "new" ? "need new URLs" : "keep their URLs of that time, even revoked ones"
    console.error(`The accounts ${accounts.join(", ")} return with their rights of that time, and ${urls}.`)
  }
  if (revision !== undefined)
    console.error(`It has revision ${revision} of its law. Priests with a higher one run its migrate at once.`)
' <"$work/backup.json"
if $asks && [[ -t 0 ]]; then
  read -rp 'Type "yes" to go on: ' answer || true
  [[ ${answer:-} == yes ]] || fail 'the answer was not "yes"'
fi

state='Keep the priests stopped.'
kubectl scale statefulset parliament --replicas=0
kubectl wait --for=delete --timeout=5m pod -l app=parliament,part=priest ||
  fail "a priest may still run. If its node is dead, see to it that the machine is off, and run: $line delete node NAME"
for ((n = 0; n < count; n++)); do
  [[ $(field .spec.replicas) == 0 ]] || fail 'something has scaled the priests up again: suspend your GitOps controller'
  open_volume "data-parliament-$n"
  kubectl exec -i "$pod" -- sh -ec "tar -C /scratch -xzf -; parliament adopt /scratch/restored --charter /charter \
    --dir /data --host parliament-$n=parliament-$n.parliament.$namespace.svc --json" <"$work/restored.tgz" | tee "$work/said"
  grep -q '"hasSeat":true' "$work/said"
done
close_volume
kubectl scale statefulset parliament --replicas="$count"
echo "Once the pods run, check them with: $line exec parliament-0 -- parliament health --wait 5m"
