cairn_test(agent_test
  SOURCES
    agent_config_test.cc
    agent_test.cc
    check_runner_test.cc
    check_state_test.cc
    command_test.cc
    file_swap_test.cc
    gossip_fallback_test.cc
    gossip_pool_test.cc
    last_answers_test.cc
    local_http_test.cc
    probe_test.cc
    template_text_test.cc
  LINK cairn_agent_command
  LABELS unit)
