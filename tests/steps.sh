# shellcheck shell=bash
# Steps of .ci/run and tests/run: each is timed, and some run beside others.

# The steps and tests of a script that this one calls are added to the same lists.
if [ -z "${STEP_TIMES:-}" ]; then
    own_times=$(mktemp -d)
    export STEP_TIMES=$own_times/steps TEST_TIMES=$own_times/tests
fi
besides=()
beside_logs=()

# step NAME COMMAND…: notes the command's wall and CPU time. It runs in a subshell, because this shell would add the time
# of whatever ends beside it.
step() {
    local name=$1 TIMEFORMAT
    shift
    printf '\n== %s (%s s): %s\n' "${0#./}" "$SECONDS" "$name" >&2
    TIMEFORMAT="%1R %1U %1S ${name//%/%%}"
    ({ time "$@" 2>&3 3>&-; } 3>&2 2>>"$STEP_TIMES")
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
    [ -n "${own_times:-}" ] || return 0
    note_total
    echo >&2
    print_times step <"$STEP_TIMES" >&2
    if [ -s "$TEST_TIMES" ]; then
        echo >&2
        awk '{ print $2 + $3, $0 }' "$TEST_TIMES" | sort -rn | awk 'NR <= 10' | cut -d' ' -f2- | print_times 'the tests with the most CPU time' >&2
    fi
    rm -r "$own_times"
}

# Notes the time of this script with all that it has started, which includes what lies between the steps.
note_total() {
    times >"$own_times/total"
    # The two lines have the shell's times and those of its children, each like `1m2.5s 0m0.3s`.
    awk -F '[ms ]+' -v wall="$SECONDS" '{ user += 60 * $1 + $2; kernel += 60 * $3 + $4 }
        END { print wall, user, kernel, "in total" }' "$own_times/total" >>"$STEP_TIMES"
}

# print_times HEADING: reads lines of wall, user and system time with a name, and prints them as a table.
print_times() {
    printf '%8s %8s  %s\n' 'wall s' 'CPU s' "$1"
    awk '{ wall = $1; cpu = $2 + $3; sub(/^[^ ]+ [^ ]+ [^ ]+ /, ""); printf "%8d %8d  %s\n", wall, cpu, $0 }'
}
