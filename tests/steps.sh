# shellcheck shell=bash
# Steps of .ci/run and tests/run: each is timed, and some run beside others.

# Steps of a script that this one calls are added to the same list.
if [ -z "${STEP_TIMES:-}" ]; then
    STEP_TIMES=$(mktemp)
    export STEP_TIMES
    own_step_times=$STEP_TIMES
fi
besides=()
beside_logs=()

# step NAME COMMAND…: notes the command's wall and CPU time.
step() {
    local name=$1 TIMEFORMAT
    shift
    printf '\n== %s (%s s): %s\n' "${0#./}" "$SECONDS" "$name" >&2
    TIMEFORMAT="%0R %0U %0S ${name//%/%%}"
    { time "$@" 2>&3 3>&-; } 3>&2 2>>"$STEP_TIMES"
}

# beside COMMAND…: runs it in the background. `rejoin` prints its output.
beside() {
    beside_logs+=("$(mktemp)")
    # In a process group of its own, so that all of it can be ended.
    set -m
    "$@" </dev/null >"${beside_logs[-1]}" 2>&1 &
    besides+=($!)
    set +m
}

# Leaves the processor to whatever else wants it. Only for what runs `beside`.
at_leisure() {
    renice --priority 19 --pid "$BASHPID" >/dev/null
    "$@"
}

# Waits for all that runs beside. Fails if one has.
rejoin() {
    local status=0
    while [ ${#besides[@]} != 0 ]; do
        wait "${besides[0]}" || status=$?
        cat "${beside_logs[0]}"
        rm "${beside_logs[0]}"
        besides=("${besides[@]:1}") beside_logs=("${beside_logs[@]:1}")
    done
    return "$status"
}

# For the trap on EXIT: ends what still runs beside, and prints the times.
end_steps() {
    local pid
    for pid in "${besides[@]}"; do kill -- "-$pid" 2>/dev/null || true; done
    rejoin || true
    [ -n "${own_step_times:-}" ] || return 0
    printf '\n%8s %8s  step\n' 'wall s' 'CPU s' >&2
    awk '{ wall = $1; cpu = $2 + $3; sub(/^[0-9]+ [0-9]+ [0-9]+ /, ""); printf "%8d %8d  %s\n", wall, cpu, $0 }' "$own_step_times" >&2
    rm "$own_step_times"
}

# slowest_tests FILE: the 20 slowest of a JUnit file.
slowest_tests() {
    echo "the slowest tests, in seconds:" >&2
    sed -n 's/^ *<testcase name="\([^"]*\)" classname="\([^"]*\)".* time="\([0-9]*\).*/\3 \2 \1/p' "$1" |
        sort -rn | awk 'NR <= 20 { printf "%8d  %s %s\n", $1, $2, $3 }' >&2
}
